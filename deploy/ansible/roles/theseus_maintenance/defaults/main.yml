# The member's name, as `theseus host list` shows it. Unless it was set, that is the machine's hostname.
theseus_maintenance_host: "{{ ansible_facts.nodename | default(inventory_hostname) }}"

# Why the host is out. Others see it. To finish a host after a failure, run the play with the same reason.
theseus_maintenance_reason: "Ansible: {{ ansible_play_name }}"

# Whether to stop the host's services too. The exit starts them.
theseus_maintenance_stop: false

# Whether to wait only for the host's own groups, while other hosts may be out.
theseus_maintenance_beside: false

# How long to wait until the host can safely go down, and afterwards until it is healthy.
theseus_maintenance_wait: 10m

# Where the CLI runs, and more environment for it. It needs THESEUS_ENDPOINT, THESEUS_CA_CERT and an operator's
# THESEUS_TOKEN or THESEUS_KEY; on the controller it inherits them.
theseus_maintenance_delegate: localhost
theseus_maintenance_cli: theseus
theseus_maintenance_environment: {}
