- name: Ask for the architecture
  ansible.builtin.command: dpkg --print-architecture
  register: theseus_architecture
  changed_when: false

# Debian writes the pre-release 1.9.0-rc.1 as 1.9.0~rc.1.
- name: Copy the Debian package
  ansible.builtin.copy:
    src: "{{ theseus_files }}/theseus_{{ theseus_version | replace('-', '~', 1) }}-1_{{ theseus_architecture.stdout }}.deb"
    dest: /var/cache/theseus.deb
    mode: "0644"

- name: Install it, which starts and restarts no member
  ansible.builtin.apt:
    deb: /var/cache/theseus.deb
