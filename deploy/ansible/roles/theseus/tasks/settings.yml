# Configures one host. A failure ends the whole play, so the other members keep their settings and keep serving.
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
        joining: # used only at the first start
          join: "{{ theseus_api }}"
          join-token-file: /etc/theseus/join-token
      register: theseus_written

    # Returns once the member serves, so that only one is down at a time.
    # The systemd module would report a crash-looping member as started.
    - name: Restart the member if its settings have changed, or start it
      ansible.builtin.shell: systemctl {{ 'restart' if theseus_written is changed else 'start' }} theseusd && systemctl is-active theseusd
      changed_when: theseus_written is changed
      when: theseus_member.stat.exists
