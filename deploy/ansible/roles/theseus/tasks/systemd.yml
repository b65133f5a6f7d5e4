- name: Restart one member, and wait until it serves
  ansible.builtin.shell: systemctl restart theseusd && systemctl is-active theseusd
  when: inventory_hostname == theseus_turn
  any_errors_fatal: true
