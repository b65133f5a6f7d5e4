//go:build thorough

package e2e

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model/manifest"
)

func TestRecipe_EtcdUnstartedVoter(t *testing.T) {
	t.Parallel()
	members, _ := startRecipeEtcd(t, 2, "http")
	in := members[0]
	in.awaitFailure(manifest.SafeToStop, "with 2 voter(s)")
	in.repeats(etcdCLI + "member add new --peer-urls http://" + recipeHost + ":" + recipePort(t))
	in.awaitFailure(manifest.SafeToStop, "only 1 of 3 voters")
}

// If an etcd member advertises localhost, a query to that URL reaches the wrong host, and the answer must not
// count as that member's. The member can be queried at its peer URL instead, unless the peers have their own
// certificates.
func TestRecipe_EtcdSharedClientURL(t *testing.T) {
	t.Parallel()
	for _, peerScheme := range []string{"http", "https"} {
		members, cluster := startRecipeEtcd(t, 3, peerScheme)
		in := members[0]
		members[2].stop()
		moved := members[2].with("ADVERTISED=" + in.sh("echo $URL"))
		moved.start(etcdServer + cluster)
		moved.succeeds(manifest.Healthy)
		in.succeeds(manifest.SafeToStop)
		moved.stop()
		in.awaitFailure(manifest.SafeToStop, "not healthy: member")
	}
}

func TestRecipe_EtcdFiveVoters(t *testing.T) {
	t.Parallel()
	members, _ := startRecipeEtcd(t, 5, "http")
	members[4].stop()
	members[0].succeeds(manifest.SafeToStop)
	members[3].stop()
	members[0].awaitFailure(manifest.SafeToStop, "only 2 of 5 voters")
}

// unpackFromSuite downloads etcd-server from another release of Debian, through this machine's mirror.
const unpackFromSuite = `mkdir -p lists/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1) $SUITE main" > sources.list
apt="apt-get -qq -o Dir::Etc::SourceList=$PWD/sources.list -o Dir::Etc::SourceParts=- -o Dir::State::Lists=$PWD/lists -o Dir::Cache=$PWD -o APT::Sandbox::User=root -o Acquire::Languages=none"
$apt update; $apt download etcd-server; dpkg-deb --extract etcd-server_*.deb .; rm -r lists`

// Debian's testing has the newest etcd on offer. The cluster has a password, which a step to 3.5 must not have.
func TestRecipe_EtcdNewest(t *testing.T) {
	t.Parallel()
	members, cluster := startRecipeEtcd(t, 3, "http")
	in, newest := members[0], must[string](t)(os.MkdirTemp(after.Dir, "etcd"))
	must[string](t)(lab.Output(testContext(t), newest, append(os.Environ(), "SUITE=testing"), "sh", "-ec", unpackFromSuite))
	check(t, os.Chmod(newest, 0o755))
	login := []string{"ETCDCTL_USER=root", "ETCDCTL_PASSWORD=secret"}
	in.sh(etcdLogin)
	in.with(login...).with("THESEUS_NEW="+newest).awaitFailure(manifest.Check, "etcdctl auth disable")
	in.with(login...).sh(etcdCLI + "auth disable")
	in.with("THESEUS_NEW=" + newest).succeeds(manifest.Check)

	for _, m := range members {
		m.succeeds(manifest.SafeToStop, manifest.HandOver)
		m.stop()
		m.sh("ln -sf " + newest + "/usr/bin/etcd usr/bin/etcd")
		m.startAsUnit(etcdServer + cluster)
		m.env = append(m.env, "THESEUS_NEW=/")
		m.succeeds(manifest.Healthy)
	}
	in.repeats(etcdCLI + "auth enable")
	t.Log("the newest is", in.with("URL=").succeeds(manifest.Healthy, manifest.RunningVersion))
	in.reports("usr/bin/etcd --version | sed -n 's/^etcd Version: //p'")
	in.awaitFailure(manifest.Check, "set ETCDCTL_USER and ETCDCTL_PASSWORD")
	in.with("ETCDCTL_USER=root:wrong").awaitFailure(manifest.Check, "authentication failed")

	var leader *recipeInstance
	check(t, lab.Until(testContext(t), "a member to lead", func() (bool, error) {
		for _, m := range members {
			if _, err := m.run(manifest.Leader); err == nil {
				leader = m.with(login...)
			}
		}
		return leader != nil, nil
	}))
	leader.succeeds(manifest.Check, manifest.Backup, manifest.SafeToStop, manifest.HandOver)
	leader.awaitFailure(manifest.Leader, "exit status 1")
	leader.launch.Next.Args = append(leader.launch.Next.Args, "--no-such-flag")
	leader.fails(manifest.Check, "-no-such-flag")
	members[2].stop()
	in.with(login...).awaitFailure(manifest.SafeToStop, "only 1 of 3 voters")
}

// No 3.6 is on offer, so a script stands in for it. The member and etcdutl are real.
func TestRecipe_EtcdV2Store(t *testing.T) {
	t.Parallel()
	in, peer := newRecipeEtcd(t, "n1", "http", "http")
	newest := must[string](t)(os.MkdirTemp(after.Dir, "etcd"))
	must[string](t)(lab.Output(testContext(t), newest, append(os.Environ(), "SUITE=testing"), "sh", "-ec", unpackFromSuite))
	check(t, os.Chmod(newest, 0o755))
	in.sh("ln -sf " + newest + `/usr/bin/etcd* usr/bin; printf '#!/bin/sh\necho etcd Version: 3.6.5' | install -D /dev/stdin next$DIR/usr/bin/etcd`)
	in.sh(`printf '#!/bin/sh\necho unknown command; exit 1' | install /dev/stdin next$DIR/usr/bin/etcdutl`)
	in.env = append(in.env, "THESEUS_NEW="+in.dir+"/next")
	server := etcdServer + "--snapshot-count 1 --initial-cluster " + peer
	in.startAsUnit(server)
	in.succeeds(manifest.Healthy, manifest.Check)

	in.stop()
	in.startAsUnit(server + " --enable-v2")
	in.repeats("for i in 1 2 3; do curl -fsS -X PUT $URL/v2/keys/old -d value=$i; done")
	in.stop()
	in.startAsUnit(server)
	in.awaitFailure(manifest.Check, "migrate and delete it")

	// With authentication this version shows its status only in the metrics, which this flag moves.
	in.stop()
	in.startAsUnit(server + " --bcrypt-cost 4 --listen-client-http-urls http://" + recipeHost + ":" + recipePort(t))
	in.succeeds(manifest.Healthy)
	in.sh(etcdLogin)
	in.succeeds(manifest.Healthy, manifest.Leader)
}

// The certificate's common name is the user, and the recipe takes it from etcd's own flags.
func TestRecipe_EtcdLoginByCertificate(t *testing.T) {
	t.Parallel()
	in, peer := newRecipeEtcd(t, "n1", "https", "http")
	in.sh(etcdCertificate)
	in.startAsUnit(etcdServer + "--initial-cluster " + peer + " --cert-file cert --key-file key --trusted-ca-file cert --client-cert-auth --bcrypt-cost 4")
	etcdctl := in.with("ETCDCTL_CACERT=cert", "ETCDCTL_CERT=cert", "ETCDCTL_KEY=key")
	in = in.with("URL=", "THESEUS_NEW=/")
	in.succeeds(manifest.Healthy)
	etcdctl.sh(etcdLogin)
	in.awaitFailure(manifest.Check, "ETCDCTL_CERT="+in.dir+"/cert from --cert-file of etcd.service")
	etcdctl.with("ETCDCTL_USER=root:secret").sh(etcdCLI + "user add client --no-password;" + etcdCLI + "user grant-role client root")
	in.succeeds(manifest.Healthy, manifest.Leader, manifest.Check, manifest.Backup)
	in.sh("ETCDCTL_API=3 etcdctl snapshot restore etcd.db --data-dir restored") // verifies the snapshot's hash
}
