# Settings of theseusd, read from /etc/theseus/config.yaml or the file given with --config.
# Each setting is shown with its default or an example. A flag overrides the environment
# (THESEUS_DATA_DIR for data-dir), which overrides this file. SIGHUP reloads log-level and the
# files of api-cert and api-key; `theseus system restart` applies other changes, except to data-dir,
# listen, raft-listen and advertise. Booleans are true or false, yes or no, on or off.
# Paths may begin with ~/. Check a file with `theseusd check-config --config FILE`.

# The data directory. For users other than root the default is $XDG_STATE_HOME/theseus.
#data-dir: /var/lib/theseus

# The listen addresses of the API and of traffic between members. raft-listen defaults to
# the host of listen, with port 8093. IPv6: "[2001:db8::1]:8092".
#listen: ":8092"
#raft-listen: ":8093"

# The host name or address, without a port, at which members and clients reach this member.
# Default: the address of the default route, IPv4 before IPv6.
#advertise: node1.example.com

# The API's certificate, with its intermediates, and its key. The certificate must cover
# advertise. Default: a certificate from the cluster's own CA.
#api-cert: /etc/theseus/api.pem
#api-key: /etc/theseus/api.key

# The member's name, in printable ASCII. Default: the host name at the first start.
# An existing member keeps its name if this one is invalid or taken.
#name: node1

# To join a cluster: the API of any member, and a token from `theseus system ha join-token`,
# in a file or inline. Read at the first start only.
#join: https://node2.example.com:8092
#join-token-file: /etc/theseus/join-token
#join-token: 6f0c…

# Join without a vote: replicate and serve, but never lead. Read at the first start only.
#observer: false

# Unless observer is set: join as an observer if the cluster has this many voters. 0 is no limit;
# `theseus setup` uses 5. Read at the first start only.
#max-voters: 0

# The minisign public keys that may sign packages, inline or as files.
#trusted-key:
#  - /etc/theseus/release.pub

# Accept unsigned packages. Any operator can then run any code on this host.
#allow-unsigned: false

# A theseus binary to upgrade and revert along with the daemon.
#cli-path: /usr/local/bin/theseus

# How an upgrade restarts the daemon: exec (in place), or exit (the supervisor restarts it).
#restart: exec

# A supervisor restarts the daemon whenever it exits. Detected for systemd, runit, s6
# and daemontools.
#supervised: false

# Programs to run before this member drains, and after its turn however that ended.
#drain-hook: /etc/theseus/drain
#post-hook: /etc/theseus/post

# A prefix for all paths of adopted services, to run several members on one machine.
# Adopt with the same --root. Default: none.
#service-root: /srv/host1

# Serve /metrics without a login.
#metrics-public: false

# How long a fault outside an upgrade must last before a notification, and be absent before
# it is over; see docs/monitoring.md. The leader's value applies.
#trouble-grace: 2m

# Origins whose pages may call the API with a token of their own; see docs/reference/api.md.
# "*" lets any page read. Default: none.
#cors-origin: [https://tools.example.com]

# Addresses or networks of reverse proxies whose X-Forwarded-For header is trusted;
# see docs/install.md. Default: none.
#trusted-proxy: [192.0.2.7]

# An OpenTelemetry collector (OTLP over HTTP; default: none), and the share of requests
# to trace, from 0 to 1; see docs/monitoring.md.
#trace-endpoint: http://localhost:4318
#trace-ratio: 1

# debug, info, warn or error; text or json.
#log-level: info
#log-format: text
