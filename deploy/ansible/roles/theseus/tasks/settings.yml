# The turn of one host. A failure ends the play for all, so the other members keep their settings and serve.
- when: inventory_hostname == theseus_turn
  any_errors_fatal: true
  block:
    - name: Write the settings, if theseusd accepts them
      ansible.builtin.copy:
        content: "{{ own | combine(joining if inventory_hostname != theseus_first else {}) | combine(theseus_settings) | to_nice_yaml }}"
        dest: /etc/theseus/config.yaml
        mode: "0644"
        validate: /usr/lib/theseus/theseusd check-config --config %s
      vars:
        own:
          name: "{{ inventory_hostname }}"
          advertise: "{{ theseus_address }}"
          trusted-key: [/etc/theseus/release.pub]
        joining: # read by the first start alone
          join: "{{ theseus_api }}"
          join-token-file: /etc/theseus/join-token
      register: theseus_written

    # It returns when the member serves. One that is down must be up before the next is restarted.
    # The systemd module would take a member that fails again and again for started.
    - name: Restart the member if its settings have changed, or start it
      ansible.builtin.shell: systemctl {{ 'restart' if theseus_written is changed else 'start' }} theseusd && systemctl is-active theseusd
      changed_when: theseus_written is changed
      when: theseus_member.stat.exists
