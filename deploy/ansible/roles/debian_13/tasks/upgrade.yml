# No task before the reboot needs Python on the host, because an interrupted upgrade may have broken it.

# Ansible goes on with the next host if one has become unreachable, despite any_errors_fatal.
- name: Check that the earlier hosts are done
  ansible.builtin.assert:
    that: unfinished | length == 0
    fail_msg: "The upgrade of {{ unfinished | join(', ') }} was interrupted. Bring that host back, and repeat the playbook."
    quiet: true
  vars:
    unfinished: >-
      {{ debian_13_order[:debian_13_order.index(inventory_hostname)] | map('extract', hostvars)
         | rejectattr('debian_13_state', 'eq', 'done') | map(attribute='inventory_hostname') | list }}

- name: Save /etc and an etcd snapshot, and download the packages
  ansible.builtin.script: debian-13 prepare
  environment: "{{ debian_13_environment }}"
  when: debian_13_state == 'ready'

- ansible.builtin.import_role: {name: theseus_maintenance, tasks_from: enter}
  vars:
    theseus_maintenance_reason: "{{ debian_13_reason }}"
    theseus_maintenance_stop: true

- name: Install Debian 13
  ansible.builtin.script: debian-13 install
  environment: "{{ debian_13_environment }}"

- name: Reboot
  ansible.builtin.reboot:
    reboot_timeout: 1800

- ansible.builtin.import_role: {name: theseus_maintenance, tasks_from: exit}

- name: Stop if the host has unfinished work
  ansible.builtin.fail:
    msg: "{{ unfinished | map(attribute='What') | list }}"
  vars:
    unfinished: "{{ (theseus_maintenance_exit.stdout | from_json).Unfinished | rejectattr('Kind', 'in', accepted) | list }}"
    accepted: "{{ debian_13_ignore | intersect(['unknown']) }}"
  when: unfinished | length > 0

- name: Note that the host is done
  ansible.builtin.script: debian-13 finish

- name: Let the next host begin
  ansible.builtin.set_fact:
    debian_13_state: done
