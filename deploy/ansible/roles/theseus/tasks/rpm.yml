- name: Ask for the architecture
  ansible.builtin.command: uname --machine
  register: theseus_architecture
  changed_when: false

- name: Copy the rpm
  ansible.builtin.copy:
    src: "{{ theseus_files }}/theseus-{{ theseus_version | replace('-', '~', 1) }}-1.{{ theseus_architecture.stdout }}.rpm"
    dest: /var/cache/theseus.rpm
    mode: "0644"

# The rpm has no signature of its own; SHA256SUMS covers it. Ansible's module for dnf no longer runs with the Python of release 8,
# and an air-gapped host may have no repository that answers.
- name: Install it, which starts and restarts no member
  ansible.builtin.command: dnf install --assumeyes --nogpgcheck --disablerepo=* /var/cache/theseus.rpm
  environment:
    LC_ALL: C
  register: theseus_rpm
  changed_when: "'Nothing to do' not in theseus_rpm.stdout"
