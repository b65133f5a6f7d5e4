# Makes a cluster of the hosts in the group theseus, or adds new ones to it: docs/install.md.
- hosts: theseus
  roles: [theseus]
