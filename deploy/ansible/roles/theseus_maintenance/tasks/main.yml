# Without this file, a play that lists the role under `roles` would run unprotected.
- name: Refuse the role without a task file
  ansible.builtin.fail:
    msg: Import theseus_maintenance with tasks_from enter and exit, as deploy/ansible/maintenance.yml does.
  tags: always
