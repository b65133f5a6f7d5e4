# The settings of theseusd. It reads /etc/theseus/config.yaml if that is there, or the
# file that --config names. Every setting is here once, with its default or an example.
# A flag of the same name beats the environment (THESEUS_DATA_DIR for data-dir), that
# beats this file. SIGHUP reloads log-level and reads the files of api-cert and api-key again;
# everything else needs a restart. A switch is true or false, yes or no, on or off. A path may
# begin with ~/ for the home directory. `theseusd check-config --config FILE` checks a file.

# Where this member keeps its state. Not as root: $XDG_STATE_HOME/theseus.
#data-dir: /var/lib/theseus

# The address of the API, and the one for other members. Without raft-listen that is the
# host of listen with port 8093. IPv6: "[2001:db8::1]:8092".
#listen: ":8092"
#raft-listen: ":8093"

# The host name or address that other members and clients reach this member by, without
# a port. Default: the address of the default route.
#advertise: node1.example.com

# The certificate that the API shows to clients, with those that lead to its CA, and its key.
# It must name what advertise says. Default: one that the cluster's own CA signs.
#api-cert: /etc/theseus/api.pem
#api-key: /etc/theseus/api.key

# The name of this member in its cluster, in printable ASCII. Default: the host name at its
# first start. A member keeps its name if the one given here is invalid or another member's.
#name: node1

# For the first start of a member that joins a cluster, and of no account after it: the
# API of any member, and the token that `theseus system ha join-token` printed there, or
# the file with it.
#join: https://node2.example.com:8092
#join-token-file: /etc/theseus/join-token
#join-token: 6f0c…

# Join without a vote: replicate and serve, never lead. On the first start only.
#observer: false

# Who may sign packages: minisign public keys, or files with one.
#trusted-key:
#  - /etc/theseus/release.pub

# Accept packages without a signature. Whoever may upload one can then run anything here.
#allow-unsigned: false

# The theseus executable that is to be of the same release as this daemon.
#cli-path: /usr/local/bin/theseus

# How an upgrade restarts this daemon: exec in place, or exit for a supervisor that starts
# it again whenever it ends.
#restart: exec

# Something starts this daemon again whenever it ends. Detected for systemd, runit, s6
# and daemontools.
#supervised: false

# Executables to run around the turn of this member in an upgrade: before it stops taking
# new connections, and when the turn is over, however it ended.
#drain-hook: /etc/theseus/drain
#post-hook: /etc/theseus/post

# A directory before every path of an adopted service, so that several members fit on one
# machine. Adopt with the same --root. Default: none.
#service-root: /srv/host1

# Let everybody read /metrics. Default: whoever may read the API.
#metrics-public: false

# Origins whose pages may use the API in a browser, with a token of their own: docs/api.md.
# "*" lets the pages of all others read. Default: none.
#cors-origin: [https://tools.example.com]

# Reverse proxies whose X-Forwarded-For header names the client, by address or network: docs/proxy.md.
# Default: none.
#trusted-proxy: [192.0.2.7]

# An OpenTelemetry collector to send traces to, by OTLP over HTTP, and the share of the requests that
# is traced, from 0 to 1: docs/monitoring.md. Default: none.
#trace-endpoint: http://localhost:4318
#trace-ratio: 1

# debug, info, warn or error; text or json.
#log-level: info
#log-format: text
