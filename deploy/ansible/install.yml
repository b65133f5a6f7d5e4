# Creates a cluster from the hosts in the group theseus, or adds new hosts to it. See docs/install.md.
- hosts: theseus
  roles: [theseus]
