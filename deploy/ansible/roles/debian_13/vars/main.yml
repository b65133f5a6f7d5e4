# A repeated playbook recognizes its own maintenance by this reason.
debian_13_reason: Debian 12 to 13

debian_13_in_maintenance: "{{ (theseus_maintenance_entry.Maintenance or {}).get('Reason') == debian_13_reason }}"

debian_13_environment: >-
  {{ debian_13_etcdctl | combine({
       'SOURCES': lookup('ansible.builtin.file', debian_13_sources | realpath) | b64encode,
       'IGNORE': debian_13_ignore | join(' '),
       'MAY_REMOVE': debian_13_may_remove | join(' '),
       'INSTALL_MINUTES': debian_13_install_minutes | int,
       'IN_MAINTENANCE': debian_13_in_maintenance | bool | ternary('yes', 'no')}) }}
