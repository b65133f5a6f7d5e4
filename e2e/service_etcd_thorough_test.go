//go:build thorough

package e2e

import (
	"net"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The election timeout is long so that a busy machine does not move the leader.
const etcdSetup = `
cat > /etc/default/etcd <<END
ETCD_NAME=$NAME
ETCD_LISTEN_CLIENT_URLS=http://$IP:2379
ETCD_ADVERTISE_CLIENT_URLS=http://$IP:2379
ETCD_LISTEN_PEER_URLS=http://$IP:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$IP:2380
ETCD_INITIAL_CLUSTER=n1=http://$NET.1:2380,n2=http://$NET.2:2380,n3=http://$NET.3:2380
ETCD_ELECTION_TIMEOUT=5000
END
echo "URL=http://$IP:2379" > /etc/theseus/services/etcd.env
units etcd; watch etcd "curl -fsS http://$IP:2379/metrics | grep -qx 'etcd_server_is_leader 1'"
systemctl start --no-block etcd`

const etcdKeys = `ETCDCTL_API=3 etcdctl --endpoints http://$IP:2379 --command-timeout 1m get --prefix --keys-only ''`

// adoptEtcd starts etcd and a client that writes to each instance in turn, and adopts etcd.
func adoptEtcd(f *fleet, debs debianPackages) *lab.Traffic {
	f.each(etcdSetup)
	f.each("systemctl start etcd; rm etcd.events")
	writes := startTraffic(f.t, lab.EtcdWriter(new(net.Dialer).DialContext, f.addresses("2379")))
	f.adopt("etcd", setVersion(debs.to), debs.newest, "etcd")
	return writes
}

func TestService_Etcd(t *testing.T) {
	t.Parallel()
	debs := fromDebian(t, "etcd-server", "etcd-client")
	f := bootFleet(t, "127.28.3", debs.oldest)
	baseline := f.each("echo >> /usr/bin/etcd; sha256sum < /usr/bin/etcd")[0] // Debian may offer only one build
	writes := adoptEtcd(f, debs)
	f.each("apt-mark showhold | grep -x etcd-server")
	packaged := f.packagedSum("etcd-server", "/usr/bin/etcd")

	f.timed("theseus system upgrade service.zip --probation 1s --soak 1h")
	f.want(runningSum("etcd"), packaged)
	f.wantTurns("etcd", "000")
	snapshots := f.each(`for file in /var/backups/theseus-services/etcd/*/etcd.db; do [ ! -e "$file" ] || etcdctl snapshot status "$file"; done`)
	if len(slices.DeleteFunc(snapshots, func(s string) bool { return s == "" })) != 1 {
		t.Error("want a snapshot on exactly one host")
	}

	f.timed("theseus system upgrade rollback")
	f.want(runningSum("etcd"), baseline)
	f.wantTurns("etcd", "000")

	// On every host the root helper is killed after etcd has exited, and before the link is swapped.
	f.each(`printf '[Service]\nExecStopPost=+systemctl kill --signal=KILL theseus-service-helper.service\n' > /run/units/etcd.service.d/kill.conf; systemctl daemon-reload`)
	f.timed("theseus system upgrade service.zip --probation 1s --soak 0s")
	f.want("systemctl show theseus-service-helper.service --property NRestarts --value", "1")
	f.want(runningSum("etcd"), packaged)
	f.wantTurns("etcd", "000")

	// Theseus is purged, and each host loses its power in turn.
	const healthy = `await "etcdctl --endpoints http://$IP:2379 endpoint health"; `
	pids := f.each(mainPID("etcd"))
	f.each("cp /usr/bin/theseus .; dpkg --purge theseus; ! systemctl is-active theseusd theseus-service-helper.service && test ! -e /usr/lib/theseus")
	if now := f.each(mainPID("etcd")); !slices.Equal(now, pids) {
		t.Fatalf("the removal of Theseus restarted etcd: processes %q, before %q", now, pids)
	}
	writes.Stop()
	for _, h := range f.hosts {
		check(t, h.m.Reboot(testContext(t)))
		h.run("test -L /etc/systemd/system/multi-user.target.wants/etcd.service; units etcd; systemctl start etcd; " + healthy)
	}
	f.want(runningSum("etcd"), packaged)

	f.each("./theseus service release etcd; systemctl restart etcd; " + healthy)
	f.want("stat -c %F /usr/bin/etcd /usr/bin/etcdctl; readlink /proc/$("+mainPID("etcd")+")/exe", "regular file\nregular file\n/usr/bin/etcd")
	f.want(runningSum("etcd"), packaged)
	f.wantWrites(writes, etcdKeys)
}

// The upgrade goes from conda-forge's etcd 3.3 to Debian's 3.4.
func TestService_EtcdOneWay(t *testing.T) {
	t.Parallel()
	debs, old := fromDebian(t, "etcd-server", "etcd-client"), fromCondaForge(t, "etcd=3.3")
	f := bootFleet(t, "127.28.7", debs.oldest)
	for _, h := range f.hosts {
		h.give("old", old+"/etcd", old+"/etcdctl")
	}
	baseline := f.each("install old/* /usr/bin; sha256sum < /usr/bin/etcd")[0]
	writes := adoptEtcd(f, debs)
	const clusterVersion = `curl -fsS http://$IP:2379/version | cut -d '"' -f 8`

	f.admin("theseus system upgrade stage service.zip > /dev/null; theseus system upgrade check -o table", "the soak comes before that step")
	f.atPoint()
	f.wantTurns("etcd", "00")
	f.want(clusterVersion, "3.3.0")
	f.timed("theseus system upgrade rollback")
	f.wantTurns("etcd", "00")
	f.want(runningSum("etcd"), baseline)

	f.atPoint()
	f.takeStep()
	f.wantTurns("etcd", "000")
	f.each("await '[ $(" + `curl -fsS http://$IP:2379/version | cut -d \" -f 8` + ") = 3.4.0 ]'")
	f.wantRollbackRefused("etcd", "once its last host starts it")
	f.want(runningSum("etcd"), f.packagedSum("etcd-server", "/usr/bin/etcd"))
	f.wantWrites(writes, etcdKeys)
}
