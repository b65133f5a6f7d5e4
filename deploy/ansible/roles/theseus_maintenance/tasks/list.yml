# Sets theseus_maintenance_entry to the host's entry in `theseus host list -o json`, and theseus_maintenance_instances to a pair
# for each of its services: the entry in `theseus service list -o json`, and the host's part of it.
- name: Ask Theseus for its hosts and services
  ansible.builtin.command:
    argv: ["{{ theseus_maintenance_cli }}", "{{ item }}", list, --output=json]
  environment: "{{ theseus_maintenance_environment | combine({'THESEUS_QUICK': 'false'}) }}"
  loop: [host, service]
  delegate_to: "{{ theseus_maintenance_delegate }}"
  become: false
  run_once: true
  changed_when: false
  check_mode: false
  register: theseus_maintenance_lists

- name: Find the host in the lists
  ansible.builtin.set_fact:
    theseus_maintenance_entry: >-
      {{ theseus_maintenance_lists.results[0].stdout | from_json
         | selectattr('Name', 'eq', theseus_maintenance_host) | first | default({}) }}
    theseus_maintenance_instances: >-
      {{ theseus_maintenance_lists.results[1].stdout | from_json | subelements('Members')
         | selectattr('1.Name', 'eq', theseus_maintenance_host) | list }}

- name: Check that the host is a member
  ansible.builtin.assert:
    that: theseus_maintenance_entry | length > 0
    fail_msg: "`theseus host list` has no host {{ theseus_maintenance_host }}: set theseus_maintenance_host to its name there."
    quiet: true
