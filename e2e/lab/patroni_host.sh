# Configures one host of a PatroniStack, and starts its etcd. patroni.go sets the variables.

# put FILE OWNER MODE
put() { install -D --owner "$2" --mode "$3" /dev/stdin "$1"; }

# own_unit NAME replaces Debian's unit with one whose section Service is on stdin.
own_unit() {
	put "/etc/systemd/system/$1.service" root 644 <<END
[Unit]
After=lab-boot.service
[Service]
Restart=on-failure
TimeoutSec=5min
$(cat)
[Install]
WantedBy=multi-user.target
END
}

# A host's network namespace outlasts its boots, Docker needs shared mounts, and a minimal host creates no files in /run.
# If the kernel has IPv6, Docker turns it off in each container. The settings in /proc/sys/net are those of the host's own namespace.
put /usr/local/sbin/lab-boot root 755 <<END
#!/bin/sh
ip address flush dev eth0 to $FLOATING/32
install -d -o postgres -g postgres -m 2775 /run/postgresql
[ -e /usr/bin/docker ] || exit 0
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
mount --make-rshared /
nft flush ruleset
ip link delete docker0 || true
END
put /etc/systemd/system/lab-boot.service root 644 <<END
[Unit]
Before=docker.service containerd.service fail2ban.service keepalived.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/lab-boot
[Install]
WantedBy=multi-user.target
END

for user in etcd postgres; do
	install -D --owner $user --mode 600 --target-directory /etc/pki/$user /share/pki/{ca.pem,host.pem,host.key}
done

put /etc/etcd/etcd.env root 644 <<END
ETCD_NAME=$NAME
ETCD_DATA_DIR=/var/lib/etcd
ETCD_INITIAL_CLUSTER=n1=https://$N1:2380,n2=https://$N2:2380,n3=https://$N3:2380
ETCD_HEARTBEAT_INTERVAL=500
ETCD_ELECTION_TIMEOUT=$ELECTION_MS
ETCD_LISTEN_CLIENT_URLS=https://$IP:2379,https://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=https://$IP:2379
ETCD_CLIENT_CERT_AUTH=true
ETCD_TRUSTED_CA_FILE=/etc/pki/etcd/ca.pem
ETCD_CERT_FILE=/etc/pki/etcd/host.pem
ETCD_KEY_FILE=/etc/pki/etcd/host.key
ETCD_LISTEN_PEER_URLS=https://$IP:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$IP:2380
ETCD_PEER_CLIENT_CERT_AUTH=true
ETCD_PEER_TRUSTED_CA_FILE=/etc/pki/etcd/ca.pem
ETCD_PEER_CERT_FILE=/etc/pki/etcd/host.pem
ETCD_PEER_KEY_FILE=/etc/pki/etcd/host.key
END
own_unit etcd <<END
Type=notify
User=etcd
StateDirectory=etcd
StateDirectoryMode=700
EnvironmentFile=/etc/etcd/etcd.env
ExecStart=/usr/local/bin/etcd
END

pki=/etc/pki/postgres
put /etc/patroni/orders.yml postgres 600 <<END
scope: orders
name: $NAME
etcd3:
  protocol: https
  hosts: $N1:2379,$N2:2379,$N3:2379
  cacert: $pki/ca.pem
  cert: $pki/host.pem
  key: $pki/host.key
restapi:
  listen: 0.0.0.0:8008
  connect_address: $IP:8008
  cafile: $pki/ca.pem
  certfile: $pki/host.pem
  keyfile: $pki/host.key
  authentication: {username: operator, password: S3cret-rest}
bootstrap:
  initdb: [no-sync, data-checksums, locale: C, encoding: UTF8]
  dcs:
    ttl: $TTL
    loop_wait: $LOOP_WAIT
    retry_timeout: $((TTL / 3))
    postgresql:
      use_pg_rewind: true
      parameters: {unix_socket_directories: /run/postgresql, dynamic_shared_memory_type: mmap}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $IP:5432
  use_unix_socket: true
  bin_dir: $(echo /usr/lib/postgresql/*/bin)
  data_dir: /var/lib/postgresql/orders
  basebackup: {checkpoint: fast}
  pg_hba: ["local all,replication postgres,copier trust", local all all scram-sha-256, "host all,replication all all scram-sha-256"]
  authentication:
    superuser: {username: postgres, password: S3cret-super}
    replication: {username: copier, password: S3cret-copier}
watchdog:
  mode: "off"
tags:
  nofailover: false
  noloadbalance: false
END
own_unit patroni <<END
User=postgres
KillMode=process
ExecStart=/usr/bin/patroni /etc/patroni/orders.yml
END

put /etc/pgbouncer/userlist.txt postgres 600 <<<"\"shop\" \"$PASSWORD\""
put /etc/pgbouncer/pgbouncer.ini postgres 600 <<END
[databases]
* = host=/run/postgresql
[pgbouncer]
pool_mode = session
listen_addr = 0.0.0.0
listen_port = 6432
so_reuseport = 1
unix_socket_dir = /run/pgbouncer
pidfile = /run/pgbouncer/pid
logfile = /var/log/postgresql/pgbouncer.log
auth_type = scram-sha-256
auth_file = /etc/pgbouncer/userlist.txt
client_tls_sslmode = require
client_tls_ca_file = $pki/ca.pem
server_tls_sslmode = disable
client_tls_cert_file = $pki/host.pem
client_tls_key_file = $pki/host.key
END
own_unit pgbouncer <<END
Type=forking
User=postgres
RuntimeDirectory=pgbouncer
PIDFile=/run/pgbouncer/pid
ExecStart=/usr/sbin/pgbouncer --daemon /etc/pgbouncer/pgbouncer.ini
END

# There is no option redispatch, which would hide a refused connection.
servers=$(printf '\tserver %s %s:6432\n' n1 "$N1" n2 "$N2" n3 "$N3")
put /etc/haproxy/haproxy.cfg root 644 <<END
global
	user haproxy
	maxconn 200
	stats socket /run/haproxy/admin.sock level admin
defaults
	mode tcp
	timeout connect 1m
	timeout client 2h
	timeout server 2h
	default-server check check-ssl verify none port 8008 $CHECKS
listen status
	bind $IP:7000
	mode http
	stats uri /
listen writes
	bind $FLOATING:5000
	option httpchk OPTIONS /primary
	default-server on-marked-down shutdown-sessions
$servers
listen reads
	bind $FLOATING:5001
	balance roundrobin
	option httpchk OPTIONS /replica
$servers
END
own_unit haproxy <<END
Type=notify
KillMode=mixed
SuccessExitStatus=143
RuntimeDirectory=haproxy
ExecStart=/usr/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg
END

put /etc/keepalived/keepalived.conf root 644 <<END
global_defs {
	script_user root
	enable_script_security
}
vrrp_script haproxy_runs {
	script "/usr/bin/test -S /run/haproxy/admin.sock"
	interval $ADVERT
	fall 3
	weight 2
}
vrrp_instance orders {
	state BACKUP
	priority 100
	interface eth0
	virtual_router_id 7
	advert_int $ADVERT
	track_script {
		haproxy_runs
	}
	virtual_ipaddress {
		$FLOATING
	}
}
END

SYSTEMCTL_SKIP_SYSV=1 systemctl enable --quiet lab-boot etcd patroni pgbouncer haproxy keepalived
systemctl start lab-boot etcd pgbouncer haproxy

if [ -e /usr/bin/docker ]; then
	put /etc/docker/daemon.json root 644 <<<'{"storage-driver": "vfs"}' # the root is an overlay itself
	put /etc/fail2ban/jail.d/lab.conf root 644 <<<$'[DEFAULT]\nbackend = systemd'
	systemctl enable --quiet --now docker.socket docker.service
	systemctl restart fail2ban
	tar --create --directory /bin busybox | docker import - busybox:lab
	docker run --detach --name site --restart always --publish 8080:80 --stop-signal KILL busybox:lab /busybox httpd -f
fi
