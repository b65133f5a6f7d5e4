# Upgrades the cluster of the group theseus to theseus_version. See docs/install.md.
- hosts: theseus
  roles: [theseus]

- hosts: theseus[0]
  gather_facts: false
  tasks:
    - ansible.builtin.include_role:
        name: theseus
        tasks_from: upgrade
