- name: Read what the members run
  ansible.builtin.shell: "{{ theseus_cli }} status -o json"
  environment:
    THESEUS_KEY: "{{ theseus_login }}"
  register: theseus_cluster
  changed_when: false

- name: Copy the package to one member
  ansible.builtin.copy:
    src: "{{ theseus_files }}/{{ theseus_package }}"
    dest: /var/cache/theseus.zip
    mode: "0644"
  when: theseus_behind | length > 0

- name: Have the cluster upgrade itself
  ansible.builtin.shell: "{{ theseus_cli }} system upgrade /var/cache/theseus.zip {{ theseus_upgrade_flags }}"
  environment:
    THESEUS_KEY: "{{ theseus_login }}"
  when: theseus_behind | length > 0
