# Changes no host. It fills the group debian_13_remaining, in the order of the upgrade.
- name: There is no undo
  ansible.builtin.debug:
    msg: Neither Theseus nor apt can take a host back to Debian 12. Back up each host and the data of its services first.
  run_once: true

- name: Check the variables
  ansible.builtin.assert:
    that:
      - debian_13_sources | realpath is file
      - debian_13_ignore is not string and debian_13_may_remove is not string
      - not ansible_check_mode
    fail_msg: >-
      Set debian_13_sources to a file with the sources of Debian 13. debian_13_ignore and debian_13_may_remove must be lists.
      In place of --check, leave debian_13_accept_no_undo out.
    quiet: true

- name: Check that the CLI names unfinished work
  ansible.builtin.command:
    argv: ["{{ theseus_maintenance_cli }}", host, maintenance, exit, --help]
  delegate_to: "{{ theseus_maintenance_delegate }}"
  become: false
  run_once: true
  changed_when: false
  register: debian_13_help
  failed_when: "'Unfinished' not in debian_13_help.stdout"

- name: Check the packages, and simulate the upgrade
  ansible.builtin.script: debian-13 check
  environment: "{{ debian_13_environment }}"
  changed_when: false
  register: debian_13_check

- name: Read the result
  ansible.builtin.set_fact:
    debian_13_state: "{{ debian_13_check.stdout_lines | select('match', 'state: ') | first | replace('state: ', '') }}"
    debian_13_refusals: "{{ debian_13_check.stdout_lines | select('match', 'refused ') | list }}"

- name: Add the refusals that follow from Theseus's view
  ansible.builtin.set_fact:
    debian_13_refusals: "{{ debian_13_refusals + ['refused (' ~ item.name ~ '): ' ~ item.text] }}"
  vars:
    entry: "{{ theseus_maintenance_entry }}"
    unhealthy: "{{ theseus_maintenance_instances | rejectattr('1.Healthy') | map(attribute='0.Name') | list }}"
    unprotected: "{{ entry.Unprotected | default([]) | difference(entry.HostBound | default([])) }}"
  loop:
    - name: unhealthy
      found: "{{ unhealthy | length > 0 }}"
      text: "{{ unhealthy | join(', ') }} is not healthy: see `theseus service list`"
    - name: unprotected
      found: "{{ unprotected | length > 0 }}"
      text: "{{ unprotected | join(', ') }} would stop without a check of its quorum: see `theseus service register`"
    - name: unknown
      found: "{{ 'Unknown' in entry }}"
      text: "Theseus cannot read the state of the packages: {{ entry.Unknown | default('') }}"
  loop_control:
    label: "{{ item.name }}"
  when: debian_13_state != 'begun' and item.found | bool and item.name not in debian_13_ignore

- name: Refuse the upgrade if a host is not ready
  ansible.builtin.fail:
    msg: "{{ debian_13_refusals }}"
  when: debian_13_refusals | length > 0

# Redis 7 cannot load a full copy from a primary with Redis 8, so the primary comes after all other leaders.
- name: Rank the hosts
  ansible.builtin.set_fact:
    debian_13_rank: "{{ '0' if debian_13_state == 'begun' else '1' }}{{ 1 if 'redis' in leads else 0 }}{{ '%02d' % (leads | length) }}"
  vars:
    leads: "{{ theseus_maintenance_entry.Leads or [] }}"

- name: Order the hosts, with an interrupted one first and the leaders last
  ansible.builtin.set_fact:
    debian_13_order: >-
      {{ ansible_play_hosts | map('extract', hostvars) | rejectattr('debian_13_state', 'eq', 'done')
         | sort(attribute='debian_13_rank') | map(attribute='inventory_hostname') | list }}
  run_once: true

- name: Show the plan
  ansible.builtin.debug:
    msg: >-
      Hosts to upgrade: {{ debian_13_order | join(', ') or 'none' }}.
      {{ '' if debian_13_accept_no_undo | bool else 'Nothing was changed. To upgrade, add -e debian_13_accept_no_undo=true.' }}
  run_once: true

- name: Queue the hosts
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: debian_13_remaining
  loop: "{{ debian_13_order if debian_13_accept_no_undo | bool else [] }}"
  changed_when: false
