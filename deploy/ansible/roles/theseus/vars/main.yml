theseus_first: "{{ groups['theseus'][0] }}"
theseus_api: "https://{{ hostvars[theseus_first].theseus_address | default(hostvars[theseus_first].ansible_host) | default(theseus_first) }}:8092"

# The CLI invocation on the first host.
theseus_cli: >-
  THESEUS_KEY="${THESEUS_KEY:-admin:$(cat /var/lib/theseus/admin-password)}"
  THESEUS_ENDPOINT={{ theseus_api }} THESEUS_CA_CERT=/var/lib/theseus/tls/ca.pem theseus

# The members that do not run theseus_version, according to `theseus status`.
theseus_behind: "{{ (theseus_cluster.stdout | from_json).members | rejectattr('version', 'equalto', theseus_version) | list }}"

# Exists on a host whose member runs with older settings than those in its file.
theseus_pending: /etc/theseus/restart-pending
theseus_stale: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('theseus_unread.stat.exists') | map(attribute='inventory_hostname') | list }}"

# A relative theseus_estate_file begins at the playbook.
theseus_estate_path: "{{ [playbook_dir, theseus_estate_file | expanduser] | path_join }}"
