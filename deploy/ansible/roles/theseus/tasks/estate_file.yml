# Applies theseus_estate_file on the first host. The copies there are temporary, so only the cluster's answer counts as a change.
- delegate_to: "{{ theseus_first }}"
  run_once: true
  block:
    - name: Make a private directory for the estate file
      ansible.builtin.tempfile:
        state: directory
        path: /run
        prefix: theseus-estate.
      register: theseus_scratch
      changed_when: false

    - name: Copy the estate file
      ansible.builtin.copy:
        src: "{{ theseus_estate_path }}"
        dest: "{{ theseus_scratch.path }}/"
        mode: "0600"
      changed_when: false
      diff: false

    - name: Copy its secrets
      ansible.builtin.copy:
        src: "{{ theseus_estate_path | dirname }}/secrets"
        dest: "{{ theseus_scratch.path }}/"
        mode: "0600"
      when: (theseus_estate_path | dirname ~ '/secrets') is directory
      changed_when: false
      diff: false

    - name: Apply the estate file
      ansible.builtin.shell:
        cmd: >-
          {{ theseus_cli }} apply -o json -f {{ theseus_estate_path | basename | quote }}
          {{ '--prune' if theseus_estate_prune | bool else '' }}
        chdir: "{{ theseus_scratch.path }}"
      environment:
        THESEUS_KEY: "{{ theseus_login }}"
      register: theseus_applied
      changed_when: theseus_applied.rc == 0 and (theseus_applied.stdout | from_json).changes | length > 0

    - name: Show its changes and warnings
      ansible.builtin.debug:
        msg: "{{ (theseus_applied.stdout | from_json).changes + theseus_applied.stderr_lines }}"
  always:
    - name: Remove the copies
      ansible.builtin.file:
        path: "{{ theseus_scratch.path }}"
        state: absent
      when: theseus_scratch.path is defined
      changed_when: false
