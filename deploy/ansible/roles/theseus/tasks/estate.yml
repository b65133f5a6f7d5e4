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

- name: Allow patches
  ansible.builtin.shell: |
    settings() { cat /etc/theseus/host.yaml /etc/apt/apt.conf.d/*theseus-take-over /etc/systemd/system/*.d/theseus-take-over.conf 2>/dev/null; }
    before=$(settings)
    theseus host enable {{ '--undo' if theseus_undo | bool else '' }} {{ '--take-over' if theseus_take_over | bool else '' }} >&2 || exit
    [ "$before" = "$(settings)" ] || echo changed
  register: theseus_enabled
  changed_when: theseus_enabled.stdout == "changed"
  when: theseus_undo | bool or theseus_take_over | bool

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
