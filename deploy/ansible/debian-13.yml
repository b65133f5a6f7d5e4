# Takes the hosts of a serving cluster from Debian 12 to 13, one at a time. THERE IS NO UNDO. Read docs/debian-13.md first.
#
#   ansible-playbook -i inventory.yml debian-13.yml -e debian_13_sources=trixie.sources -e debian_13_accept_no_undo=true
#
# Without debian_13_accept_no_undo it only checks the hosts. After a failure, repeat the command: it finishes the interrupted
# host first. The variables are in roles/debian_13/defaults/main.yml and roles/theseus_maintenance/defaults/main.yml.
- name: Check all hosts
  hosts: theseus
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_role: {name: theseus_maintenance, tasks_from: list}
    - ansible.builtin.import_role: {name: debian_13, tasks_from: check}

- name: Upgrade one host at a time
  hosts: debian_13_remaining
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - block:
        - ansible.builtin.import_role: {name: debian_13, tasks_from: upgrade}
      rescue:
        - name: Name the next step
          ansible.builtin.fail:
            msg: The upgrade was interrupted. Remove the cause above, and repeat the playbook.
