- name: Refuse the role without a task file
  ansible.builtin.fail:
    msg: Run deploy/ansible/debian-13.yml, which checks all hosts before it upgrades one.
  tags: always
