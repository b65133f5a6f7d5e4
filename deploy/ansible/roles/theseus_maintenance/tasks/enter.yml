# The tag keeps a run with --tags from changing a host that is in service.
- tags: always
  any_errors_fatal: true
  block:
    - name: Check that the play takes one host at a time
      ansible.builtin.assert:
        that: ansible_play_batch | length == 1
        fail_msg: "Only one host can be in maintenance: give the play `serial: 1`."
        quiet: true

    - name: Wait until the host may go, and take it out of service
      ansible.builtin.command:
        argv:
          - "{{ theseus_maintenance_cli }}"
          - host
          - maintenance
          - enter
          - "{{ theseus_maintenance_host }}"
          - "--reason={{ theseus_maintenance_reason }}"
          - "--stop={{ theseus_maintenance_stop | bool | lower }}"
          - "--wait={{ theseus_maintenance_wait }}"
      environment: "{{ theseus_maintenance_environment | combine({'THESEUS_BESIDE': theseus_maintenance_beside | bool | lower}) }}"
      delegate_to: "{{ theseus_maintenance_delegate }}"
      become: false
