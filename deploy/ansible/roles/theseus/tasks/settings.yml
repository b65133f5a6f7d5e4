# Configures one host. A failure ends the whole play, so the other members keep their settings and keep serving.
- when: inventory_hostname == theseus_turn
  any_errors_fatal: true
  vars:
    own:
      name: "{{ inventory_hostname }}"
      advertise: "{{ theseus_address }}"
      trusted-key: [/etc/theseus/release.pub]
    joining: # used only at the first start
      join: "{{ theseus_api }}"
      join-token-file: /etc/theseus/join-token
    settings: "{{ own | combine(joining if inventory_hostname != theseus_first else {}) | combine(theseus_settings) }}"
    # A rolling restart cannot change these.
    addresses: [data-dir, listen, raft-listen, advertise]
    before: "{{ (theseus_before.stdout | from_yaml or {}) | dict2items | selectattr('key', 'in', addresses) | items2dict }}"
    moved: "{{ before != settings | dict2items | selectattr('key', 'in', addresses) | items2dict }}"
  block:
    - name: Read the present settings
      ansible.builtin.command: cat /etc/theseus/config.yaml
      register: theseus_before
      changed_when: false
      failed_when: false

    - name: Write the settings, if theseusd accepts them
      ansible.builtin.copy:
        content: "{{ settings | to_nice_yaml }}"
        dest: /etc/theseus/config.yaml
        mode: "0644"
        validate: /usr/lib/theseus/theseusd check-config --config %s
      register: theseus_written

    # A file, so that the next play restarts the members if this one fails first.
    - name: Note that the member has yet to read them
      ansible.builtin.copy:
        content: ""
        dest: "{{ theseus_pending }}"
        mode: "0644"
      when: theseus_member.stat.exists and (theseus_written is changed and not moved or theseus_key is changed)

    # Returns once the member serves, so that only one is down at a time.
    # The systemd module would report a crash-looping member as started.
    - name: Restart the member if its addresses have changed, or start it
      ansible.builtin.shell: systemctl {{ 'restart' if moved else 'start' }} theseusd && systemctl is-active theseusd
      changed_when: moved
      when: theseus_member.stat.exists
