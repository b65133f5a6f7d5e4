# An example: `serial: 1` and two tasks make a play safe for a cluster. The variables are in
# roles/theseus_maintenance/defaults/main.yml.
#
#   ansible-playbook -i inventory.yml maintenance.yml -e '{work: "fstrim --all"}'
#
# If the play fails or is killed, its host stays in maintenance, and no play or run can take another one. Finish
# that host with `--limit HOST`, or release it with `theseus host maintenance exit HOST`. A play continues only a
# maintenance with its own user and reason, and waits for any other. So do not run the same play twice at once.
- name: Run a command on one host at a time
  hosts: theseus
  serial: 1
  gather_facts: false

  pre_tasks:
    - ansible.builtin.import_role: {name: theseus_maintenance, tasks_from: enter}

  tasks: # those of your play
    - name: Do the work
      ansible.builtin.command: "{{ work }}"

  post_tasks:
    - ansible.builtin.import_role: {name: theseus_maintenance, tasks_from: exit}
