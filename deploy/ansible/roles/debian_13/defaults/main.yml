# A file on the controller with all of apt's sources for Debian 13, in the deb822 format. It replaces every present source.
debian_13_sources: ""

# Whether to upgrade. Otherwise the playbook ends after its checks.
debian_13_accept_no_undo: false

# The names of the refusals that you accept, such as [postgresql].
debian_13_ignore: []

# The packages that apt may remove, beside libraries.
debian_13_may_remove: []

# How long to wait for apt on one host. The playbook then fails, and apt goes on.
debian_13_install_minutes: 120

# Environment for etcdctl on the hosts, such as ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY.
debian_13_etcdctl: {}
