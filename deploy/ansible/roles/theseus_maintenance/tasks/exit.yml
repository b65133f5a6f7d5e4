- name: Run the pending handlers while the host is out of service
  ansible.builtin.meta: flush_handlers
  tags: always

- name: Wait until the host is healthy, and put it back in service
  ansible.builtin.command:
    argv:
      - "{{ theseus_maintenance_cli }}"
      - host
      - maintenance
      - exit
      - "{{ theseus_maintenance_host }}"
      - "--wait={{ theseus_maintenance_wait }}"
  environment: "{{ theseus_maintenance_environment }}"
  delegate_to: "{{ theseus_maintenance_delegate }}"
  become: false
  any_errors_fatal: true
  tags: always
