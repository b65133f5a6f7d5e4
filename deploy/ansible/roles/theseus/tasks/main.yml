- name: Ask whether the system is made of rpms
  ansible.builtin.command: rpm --query systemd
  register: theseus_rpms
  changed_when: false
  failed_when: false

- name: Install the deb or the rpm
  ansible.builtin.include_tasks:
    file: "{{ 'rpm' if theseus_rpms.rc == 0 else 'deb' }}.yml"

- name: Install the key that packages are signed with
  ansible.builtin.copy:
    src: "{{ theseus_trusted_key }}"
    dest: /etc/theseus/release.pub
    mode: "0644"
  register: theseus_key

- name: Look for a member that has run here
  ansible.builtin.stat:
    path: /opt/theseus/bin/.theseusd.owner
  register: theseus_member

- name: Write the settings, one host after the other
  ansible.builtin.include_tasks: settings.yml
  loop: "{{ ansible_play_hosts }}"
  loop_control:
    loop_var: theseus_turn

- name: Start the first member, which creates the cluster
  ansible.builtin.systemd:
    name: theseusd
    enabled: true
    state: started
  when: inventory_hostname == theseus_first

- name: Join the others
  ansible.builtin.include_tasks: join.yml
  when: not theseus_member.stat.exists and inventory_hostname != theseus_first

- name: Start the others
  ansible.builtin.systemd:
    name: theseusd
    enabled: true
    state: started

- name: Look for settings that a member has yet to read
  ansible.builtin.stat:
    path: "{{ theseus_pending }}"
  register: theseus_unread

- name: Apply them
  ansible.builtin.include_tasks: restart.yml
  when: theseus_stale | length > 0

- name: Set up the estate
  ansible.builtin.import_tasks: estate.yml
