//go:build thorough

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// productionPatroni is the synchronous cluster orders, in a template unit. Its REST API takes only clients with a
// certificate, and its password is in the unit's environment.
const productionPatroni = `systemd-tmpfiles --create postgresql-common.conf; pg_dropcluster $MAJOR main || true
cat > /etc/default/etcd <<END
ETCD_NAME=$NAME
ETCD_LISTEN_CLIENT_URLS=http://$IP:2379
ETCD_ADVERTISE_CLIENT_URLS=http://$IP:2379
ETCD_LISTEN_PEER_URLS=http://$IP:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$NAME:2380
ETCD_INITIAL_CLUSTER=n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
ETCD_ELECTION_TIMEOUT=5000
END
printf '%s\n' PATRONI_RESTAPI_USERNAME=operator PATRONI_RESTAPI_PASSWORD=S3cret-rest | install -m 600 /dev/stdin /etc/patroni/env.conf
install -o postgres -m 600 /dev/stdin /etc/patroni/orders.yml <<END
scope: orders
name: orders-$NAME
etcd3: {hosts: "n1:2379,n2:2379,n3:2379"}
restapi:
  listen: $IP:8118
  connect_address: $NAME:8118
  certfile: /etc/pki/host.pem
  keyfile: /etc/pki/host.key
  cafile: /etc/pki/ca.pem
  verify_client: required
ctl: {cacert: /etc/pki/ca.pem, certfile: /etc/pki/host.pem, keyfile: /etc/pki/host.key}
bootstrap:
  initdb: [no-sync, data-checksums, locale: C]
  dcs:
    ttl: 120
    loop_wait: 3
    retry_timeout: 50
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      parameters: {ssl: "on", ssl_cert_file: /etc/pki/host.pem, ssl_key_file: /etc/pki/host.key, unix_socket_directories: /run/postgresql}
postgresql:
  listen: $IP:5544
  connect_address: $NAME:5544
  data_dir: /var/lib/postgresql/$MAJOR/orders
  bin_dir: /usr/lib/postgresql/$MAJOR/bin
  basebackup: {checkpoint: fast}
  pg_hba: [local all postgres peer, "hostssl all,replication all 192.0.2.0/24 scram-sha-256"]
  authentication:
    superuser: {username: postgres, password: S3cret-super}
    replication: {username: copier, password: S3cret-copier}
END
systemctl enable --now etcd patroni@orders`

const patroniAPI = "curl -fsS --cacert /share/pki/ca.pem --cert /share/pki/client.pem --key /share/pki/client.key -u operator:S3cret-rest https://$(cat /etc/hostname):8118"

func (l productionLab) patroniReplica(service string) *lab.Host {
	leads := func(h model.Host) bool { return slices.Contains(h.Leads, service) }
	hosts := l.awaitHosts(func(all []model.Host) bool { return slices.ContainsFunc(all, leads) })
	return l.host(slices.DeleteFunc(hosts, leads)[0].Name)
}

func (l productionLab) startPatroni() {
	l.setUp(giveCertificates("/etc/pki", "postgres") + withMajor(productionPatroni))
	l.awaitAll(patroniAPI + "/health && " + patroniAPI + "/cluster | grep sync_standby")
	l.setUp(patroniAPI + "/primary || exit 0;" + productionPsql + `"create role shop login password 'S3cret-shop'; create table load (key int); grant all on load to shop"`)
}

func TestProduction_Patroni(t *testing.T) {
	t.Parallel()
	const service, unit = "patroni-orders", "patroni@orders"
	l := newProductionLab(t, []string{"patroni", "python3-etcd", "etcd-server", "curl"}, postgresqlPatch)
	l.startPatroni()
	l.checkPatroniHosts()
	traffic := l.writeRows()
	l.upgradeAdoptedPatroni()

	l.register(service, "etcd")
	wantWords(t, l.on(l.Hosts[0], "cat /etc/theseus/services/"+service+".yaml"), "needs: [etcd]")
	wantSameCluster := l.wantCluster(service, `orders/\d{19}`)
	out := l.on(l.Hosts[0], "theseus service test "+service+" -o table; test ! -e /etc/theseus/services/postgresql*")
	t.Log(out)
	wantWords(t, out, "URL=https://192.0.2.1:8118 from /etc/patroni/orders.yml", "PATRONI_RESTAPI_PASSWORD from PATRONI_RESTAPI_PASSWORD of patroni@orders.service")
	l.writeEnv(service, "PATRONI_RESTAPI_PASSWORD=wrong")
	wantWords(t, l.on(l.Hosts[0], "theseus service test "+service+" -o table || true"), "a switchover would be refused: status 401", ": set PATRONI_RESTAPI_USERNAME")
	l.writeEnv(service)

	l.restart(service, unit)
	l.patch(unit)
	wantSameCluster()
	l.wantServerVersion(l.Newest)
	l.wantWrites(traffic, productionPsql+"'table load'")

	l.on(l.Hosts[0], patroniAPI+`/config -X PATCH -d '{"pause": true}'`)
	wantWords(t, l.theseus(6, "service restart "+service), "the cluster is paused")
	l.on(l.Hosts[0], patroniAPI+`/config -X PATCH -d '{"pause": null}'`)
	l.awaitAll(patroniAPI + "/patroni | grep -v '\"pause\": true'")
	l.wantUnknownPeerCounted(l.patroniReplica(service), service, unit, "0 of 1 required replica(s)")
}

// checkPatroniHosts runs `theseus host check` while no service is registered.
func (l productionLab) checkPatroniHosts() {
	var replicas []*lab.Host
	for _, h := range l.Hosts {
		if strings.Contains(l.on(h, patroniAPI+"/patroni"), `"role": "replica"`) {
			replicas = append(replicas, h)
		} else {
			wantWords(l.t, l.hostCheck(h, 6), "patroni-orders")
		}
	}
	l.on(replicas[0], hostFiles+" > /run/files")
	l.awaitOn(replicas[0], "theseus host check")
	wantWords(l.t, l.hostCheck(replicas[0], 0), "patroni-orders", "Nothing is reserved")
	l.on(replicas[0], hostFiles+" | diff /run/files -")

	l.on(replicas[1], "systemctl stop patroni@orders")
	wantWords(l.t, l.hostCheck(replicas[0], 6), "patroni-orders cannot spare this host")
	l.on(replicas[1], "systemctl start patroni@orders")
	l.awaitAll(patroniAPI + "/health && " + patroniAPI + "/cluster | grep sync_standby")
}

// serverVersion returns PostgreSQL's version from the builds of postgresqlPatch.
func serverVersion(builds []string) string {
	return strings.Split(strings.Split(builds[0], "=")[1], "-")[0]
}

func (l productionLab) wantServerVersion(builds []string) {
	l.t.Helper()
	l.setUp(productionPsql + "'show server_version' | grep -F " + serverVersion(builds))
}

// upgradeAdoptedPatroni upgrades to a package of PostgreSQL's newest build, rolls back, and releases the service.
func (l productionLab) upgradeAdoptedPatroni() {
	l.on(l.Hosts[0], `cp /share/debs/newest/postgresql* .; cp packages.key.pub /share; theseus service init patroni
		theseus package build patroni.yaml --key packages.key -o /share/patroni.zip --version `+serverVersion(l.Newest))
	l.setUp("dpkg --install /share/debs/newest/libpq5_*; theseus service adopt /share/patroni.zip --trusted-key /share/packages.key.pub --yes")
	l.awaitHealthy("patroni")
	l.theseus(0, "system upgrade "+l.shared("patroni.zip")+" --probation 1s --soak 1h")
	l.wantServerVersion(l.Newest)
	l.theseus(0, "system upgrade rollback")
	l.wantServerVersion(l.Oldest)
	l.theseus(0, "system upgrade unstage")
	l.setUp("theseus service release patroni")
}
