- name: Refuse labels and schedules that the estate file would prune
  ansible.builtin.fail:
    msg: "theseus_estate_prune would remove theseus_labels and theseus_schedules again: move them into the estate file"
  when: theseus_estate_prune | bool and theseus_labels | length + theseus_schedules | length > 0
  any_errors_fatal: true

- name: Ask for this member's ID
  ansible.builtin.command: theseus info get -o json
  environment: &theseus_local
    XDG_CONFIG_HOME: /nonexistent # a saved login could lead to another member
  register: theseus_info
  changed_when: false
  when: theseus_labels | length > 0

- name: Read its host's labels
  ansible.builtin.command: theseus host list -o json --on {{ (theseus_info.stdout | from_json).local_id }}
  environment: *theseus_local
  register: theseus_listed
  changed_when: false
  when: theseus_labels | length > 0

- name: Label it
  ansible.builtin.shell: "{{ theseus_cli }} host label {{ theseus_host.Name | quote }} {{ (item.key ~ '=' ~ item.value) | quote }}"
  vars:
    theseus_host: "{{ (theseus_listed.stdout | from_json)[0] }}"
  environment:
    THESEUS_KEY: "{{ theseus_login }}"
  delegate_to: "{{ theseus_first }}"
  loop: "{{ theseus_labels | dict2items }}"
  when: (theseus_host.Labels | default({})).get(item.key) != item.value | string
  changed_when: true

# Before patches are allowed, so that the first one respects them.
- name: Register its services
  ansible.builtin.shell: |
    manifests() { sha256sum /etc/theseus/services/*.yaml 2>/dev/null; }
    before=$(manifests)
    theseus service register --yes {{ [theseus_services] | flatten | map('quote') | join(' ') }} >&2 || exit
    [ "$before" = "$(manifests)" ] || echo changed
  register: theseus_registered
  changed_when: theseus_registered.stdout == "changed"
  when: theseus_services | length > 0

- name: Allow patches
  ansible.builtin.shell: |
    settings() { cat /etc/theseus/host.yaml /etc/apt/apt.conf.d/*theseus-take-over /etc/systemd/system/*.d/theseus-take-over.conf 2>/dev/null; }
    before=$(settings)
    theseus host enable {{ '--undo' if theseus_undo | bool else '' }} {{ '--take-over' if theseus_take_over | bool else '' }} >&2 || exit
    [ "$before" = "$(settings)" ] || echo changed
  register: theseus_enabled
  changed_when: theseus_enabled.stdout == "changed"
  when: theseus_undo | bool or theseus_take_over | bool

- name: Apply the estate file
  ansible.builtin.import_tasks: estate_file.yml
  when: theseus_estate_file | length > 0

- name: Set the patch schedules
  ansible.builtin.shell: |
    schedule() { {{ theseus_cli }} host schedule -o table --name {{ item.key | quote }} "$@"; }
    settings() { schedule | grep -E '^(window|options) '; }
    before=$(settings)
    schedule {{ item.value }} >&2 || exit
    [ "$before" = "$(settings)" ] || echo changed
  environment:
    THESEUS_KEY: "{{ theseus_login }}"
  delegate_to: "{{ theseus_first }}"
  run_once: true
  loop: "{{ theseus_schedules | dict2items }}"
  register: theseus_scheduled
  changed_when: theseus_scheduled.stdout == "changed"
