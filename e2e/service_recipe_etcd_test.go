package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model/manifest"
)

// newRecipeEtcd returns a member that is not started. $PEER is its peer URL.
func newRecipeEtcd(t *testing.T, name, scheme, peerScheme string) (in *recipeInstance, peer string) {
	peer = peerScheme + "://" + recipeHost + ":" + recipePort(t)
	in = newRecipeInstance(t, "etcd", "etcd", "NAME="+name, "PEER="+peer, "URL="+scheme+"://"+recipeHost+":"+recipePort(t))
	in.link("etcd", "usr/bin/etcd")
	return in, name + "=" + peer
}

const (
	etcdServer = "$DIR/usr/bin/etcd --name $NAME --listen-client-urls $URL --advertise-client-urls ${ADVERTISED:-$URL} --listen-peer-urls $PEER --initial-advertise-peer-urls ${ADVERTISED_PEER:-$PEER} "
	etcdCLI    = "ETCDCTL_API=3 etcdctl --endpoints $URL --command-timeout 5m "
	etcdLogin  = etcdCLI + "user add root:secret;" + etcdCLI + "user grant-role root root;" + etcdCLI + "auth enable"

	etcdCertificate = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=client -addext subjectAltName=IP:" + recipeHost + " -keyout key -out cert"
)

// repeats runs a script until it succeeds, and returns its output.
func (in *recipeInstance) repeats(script string) (out string) {
	in.t.Helper()
	check(in.t, lab.Until(testContext(in.t), script, func() (_ bool, err error) {
		out, err = in.try(script, `set -e; cd "$DIR"; `+script)
		return err == nil, err
	}))
	return out
}

func startRecipeEtcd(t *testing.T, voters int, peerScheme string) (members []*recipeInstance, cluster string) {
	var peers []string
	for i := range voters {
		in, peer := newRecipeEtcd(t, fmt.Sprint("n", i), "http", peerScheme)
		members, peers = append(members, in), append(peers, peer)
	}
	cluster = "--peer-auto-tls=" + fmt.Sprint(peerScheme == "https") + " --initial-cluster " + strings.Join(peers, ",")
	for _, in := range members {
		in.start(etcdServer + cluster)
	}
	for _, in := range members {
		in.succeeds(manifest.Healthy)
	}
	return members, cluster
}

func TestRecipe_Etcd(t *testing.T) {
	t.Parallel()
	members, cluster := startRecipeEtcd(t, 3, "http")
	in := members[0]
	in.succeeds(manifest.Check, manifest.Backup, manifest.SafeToStop)
	in.sh("head -c 20 etcd.db | tail -c 4 | od -An -tx1 | grep 'ed da 0c ed'") // the magic number of bbolt
	in.reports("usr/bin/etcd --version | sed -n 's/^etcd Version: //p'")
	check(t, lab.Until(testContext(t), "one member to lead", func() (bool, error) {
		leaders := lists.Without(members, func(m *recipeInstance) bool { _, err := m.run(manifest.Leader); return err != nil })
		return len(leaders) == 1, nil
	}))

	// A learner is healthy and may stop, but does not count as a voter.
	learner, peer := newRecipeEtcd(t, "learner", "http", "http")
	in.repeats(etcdCLI + "member add learner --learner --peer-urls " + strings.TrimPrefix(peer, "learner="))
	learner.start(etcdServer + cluster + "," + peer + " --initial-cluster-state existing")
	learner.succeeds(manifest.Healthy, manifest.Check, manifest.SafeToStop)
	learner.fails(manifest.Leader, "")
	id := in.sh("printf %x $(" + etcdCLI + "member list -w fields | sed -n 's/.*ClusterID. : //p')")
	wantInCluster(id, in, members[1], learner)
	wantPeers(in)
	in.succeeds(manifest.SafeToStop)

	members[2].unhealthyOnceStopped()
	members[2].fails(manifest.Leader, "")
	members[2].succeeds(manifest.Check) // the check passes although the instance is down, since the upgrade may fix it
	in.awaitFailure(manifest.SafeToStop, "only 1 of 3 voters would be left")
}

// One voter, with TLS, a login, and a peer URL that is not an address of its host.
func TestRecipe_EtcdSingleVoter(t *testing.T) {
	t.Parallel()
	in, _ := newRecipeEtcd(t, "far", "https", "http")
	in.sh(etcdCertificate)
	in = in.with("ADVERTISED_PEER=http://192.0.2.1:2380", "ETCDCTL_CACERT="+in.dir+"/cert", "ETCDCTL_CERT="+in.dir+"/cert", "ETCDCTL_KEY="+in.dir+"/key")
	in.start(etcdServer + "--initial-cluster far=$ADVERTISED_PEER --cert-file cert --key-file key --trusted-ca-file cert --client-cert-auth --bcrypt-cost 4 --quota-backend-bytes 200000")
	in.succeeds(manifest.Healthy)
	in.sh(etcdLogin)
	in = in.with("ETCDCTL_USER=root", "ETCDCTL_PASSWORD=secret")

	in.succeeds(manifest.Healthy, manifest.HandOver, manifest.Leader, manifest.RunningVersion, manifest.Backup)
	in.awaitFailure(manifest.Check, "URL leads to the member 'far'")
	in.with("MEMBER_NAME=near").awaitFailure(manifest.Check, "URL leads to the member 'far'")
	in.with("MEMBER_NAME=far").succeeds(manifest.Check)
	in.awaitFailure(manifest.SafeToStop, "ALLOW_OUTAGE=yes in /etc/theseus/services/etcd.env")
	in.with("ALLOW_OUTAGE=yes").succeeds(manifest.SafeToStop)

	in.sh("! head -c 300000 /dev/zero | " + etcdCLI + "put large")
	in.awaitFailure(manifest.SafeToStop, "NOSPACE")
}

// Three voters with TLS and a login. Each has a further client URL, which gives it an address of its own.
func TestRecipe_EtcdHandOver(t *testing.T) {
	t.Parallel()
	var members []*recipeInstance
	var peers []string
	address := func(i int) string { return fmt.Sprint("127.28.9.", 101+i) }
	for i := range 3 {
		in, peer := newRecipeEtcd(t, fmt.Sprint("n", i), "https", "http")
		if members, peers = append(members, in), append(peers, peer); i == 0 {
			in.sh(etcdCertificate)
		}
		dir := members[0].dir
		members[i] = in.with("ETCDCTL_CACERT="+dir+"/cert", "ETCDCTL_CERT="+dir+"/cert", "ETCDCTL_KEY="+dir+"/key",
			"ADVERTISED="+in.sh("echo $URL")+",https://"+address(i)+":"+in.sh("echo ${URL##*:}"))
	}
	for _, in := range members {
		in.start(etcdServer + "--cert-file " + members[0].dir + "/cert --key-file " + members[0].dir + "/key --trusted-ca-file " + members[0].dir +
			"/cert --client-cert-auth --bcrypt-cost 4 --election-timeout 5000 --initial-cluster " + strings.Join(peers, ","))
	}
	members[0].succeeds(manifest.Healthy)
	members[0].sh(etcdLogin)
	for i, in := range members {
		members[i] = in.with("ETCDCTL_USER=root", "ETCDCTL_PASSWORD=secret")
	}
	leader := func() (i int) {
		check(t, lab.Until(testContext(t), "a member to lead", func() (bool, error) {
			i = slices.IndexFunc(members, func(m *recipeInstance) bool { _, err := m.run(manifest.Leader); return err == nil })
			return i >= 0, nil
		}))
		return i
	}
	handOver := func(from int, successors ...string) int {
		members[from].with("THESEUS_SUCCESSORS=" + strings.Join(successors, " ")).succeeds(manifest.HandOver)
		return leader()
	}

	first := leader()
	second, third := (first+1)%3, (first+2)%3
	for _, c := range []struct {
		from, want int
		successors []string
	}{
		{second, first, []string{address(third)}}, // a follower does nothing
		{first, second, []string{"192.0.2.9", address(second), address(third)}},
		{second, first, []string{address(first)}},
		{first, third, []string{address(third), address(second)}},
	} {
		if got := handOver(c.from, c.successors...); got != c.want {
			t.Fatalf("n%d leads after a hand-over on n%d to %q, want n%d", got, c.from, c.successors, c.want)
		}
	}
	members[first].stop()
	if got := handOver(third, address(first)); got != second {
		t.Fatalf("n%d leads after a hand-over to a stopped voter, want n%d", got, second)
	}
	if members[second].succeeds(manifest.HandOver); leader() != third {
		t.Error("the leadership did not move without THESEUS_SUCCESSORS")
	}
}
