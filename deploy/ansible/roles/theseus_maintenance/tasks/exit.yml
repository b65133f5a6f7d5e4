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
      - --output=json
  environment: "{{ theseus_maintenance_environment }}"
  delegate_to: "{{ theseus_maintenance_delegate }}"
  become: false
  register: theseus_maintenance_exit # its stdout has the field Unfinished
  any_errors_fatal: true
  tags: always
