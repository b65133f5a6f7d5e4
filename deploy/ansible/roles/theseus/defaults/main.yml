# The release to install, or to upgrade to, and the directory on the controller that has its files.
# theseus_version: 1.9.0
theseus_files: "{{ playbook_dir }}"

# The public key that packages must be signed with, on the controller.
theseus_trusted_key: "{{ theseus_files }}/release.key.pub"

# The package for upgrade.yml. A cluster of one platform upgrades faster with "theseus-{{ theseus_version }}-linux-amd64.zip".
theseus_package: "theseus-{{ theseus_version }}.zip"

# The name or address at which other hosts reach this one.
theseus_address: "{{ ansible_host | default(inventory_hostname) }}"

# More settings of theseusd, by their names in docs/config.yaml.
theseus_settings: {}

# The login for upgrading, restarting and adding members, as user:password. The default is admin, with the
# password that the first host generated at its first start.
theseus_login: ""

# Flags of `theseus system upgrade`.
theseus_upgrade_flags: ""

# true runs `theseus host enable --undo`, which allows patches and reboots, and has a failed patch undone. false changes nothing.
theseus_undo: false

# true runs `theseus host enable --take-over`, which also turns unattended-upgrades or dnf-automatic off. false changes nothing.
# A host that this enables for the first time also gets the undo.
theseus_take_over: false

# Labels of this host, such as {env: staging}. Its other labels stay.
theseus_labels: {}

# Patch schedules by name, each with the arguments of `theseus host schedule`. Other schedules stay.
#   monthly: '"2nd Tue 02:00-05:00 UTC" --first env=staging --bake 72h'
theseus_schedules: {}

# Services to register on this host: names of recipes, or paths of manifests on the host. They must be running. Other services stay.
theseus_services: []

# The estate file on the controller; see docs/estate-file.md. The directory secrets beside it goes with it, and may hold files
# that ansible-vault has encrypted.
theseus_estate_file: ""

# true also removes what that file does not list. It excludes theseus_labels and theseus_schedules.
theseus_estate_prune: false
