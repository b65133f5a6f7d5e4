# Applies changed settings with a rolling restart.
- any_errors_fatal: true
  block:
    # --ignore quorum only matters with one or two voters, which cannot restart in any other way.
    # Exit codes 2 and 3 mean that the CLI or the members are of a release without the command.
    - name: Restart the members one at a time
      ansible.builtin.shell: "{{ theseus_cli }} system restart --ignore quorum"
      environment:
        THESEUS_KEY: "{{ theseus_login }}"
      delegate_to: "{{ theseus_first }}"
      run_once: true
      register: theseus_restart
      changed_when: theseus_restart.rc == 0
      failed_when: theseus_restart.rc not in [0, 2, 3]

    - name: Restart the members of an older release with systemd
      ansible.builtin.include_tasks: systemd.yml
      loop: "{{ theseus_stale }}"
      loop_control:
        loop_var: theseus_turn
      when: theseus_restart.rc != 0

    - name: Note that the settings are in effect
      ansible.builtin.file:
        path: "{{ theseus_pending }}"
        state: absent
