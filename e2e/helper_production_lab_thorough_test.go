//go:build thorough

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// productionLab is three Debian hosts on which a test sets up a service as its makers advise for production.
type productionLab struct {
	hostLab
	lab.DebianPatch
}

// makeCertificates writes a CA, and a certificate for each host and for a client. That of a host serves as a
// server's and as a client's, and does not name the loopback address.
const makeCertificates = `key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
openssl req -x509 $key -subj /CN=lab-ca -keyout ca.key -out ca.pem -addext keyUsage=critical,keyCertSign
issue() { openssl req -x509 $key -CA ca.pem -CAkey ca.key -subj /CN=$1 -keyout $1.key -out $1.pem -addext basicConstraints=CA:FALSE -addext "$2" -addext "$3"; }
for i in 1 2 3; do issue n$i extendedKeyUsage=serverAuth,clientAuth subjectAltName=DNS:n$i,IP:192.0.2.$i; done
issue client extendedKeyUsage=clientAuth subjectAltName=DNS:client`

// giveCertificates is a script for setUp. It copies ca.pem, host.pem and host.key to a directory, for a user.
func giveCertificates(dir, user string) string {
	return fmt.Sprintf("install -d %[1]s; for f in ca.pem $NAME.pem $NAME.key; do install -o %[2]s -m 600 /share/pki/$f %[1]s/${f/$NAME/host}; done\n", dir, user)
}

// newProductionLab installs packages and starts none of them. The packages in patch have their oldest builds, and
// apt offers the newest. /share/pki holds the files of makeCertificates.
func newProductionLab(t *testing.T, packages, patch []string) productionLab {
	return installOn(newBareHostLab(t, v100), packages, patch)
}

func installOn(hosts hostLab, packages, patch []string) productionLab {
	l, t := productionLab{hostLab: hosts}, hosts.t
	ctx := testContext(t)
	l.DebianPatch = must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), l.apt, packages, patch))
	t.Logf("Debian offers %s to %s", l.Oldest, l.Newest)
	check(t, os.Mkdir(l.shared("pki"), 0o755))
	must[string](t)(lab.Output(ctx, l.shared("pki"), os.Environ(), "sh", "-ec", makeCertificates))
	return l
}

// clientTLS returns the settings of a client that trusts the hosts, and has a certificate.
func (l productionLab) clientTLS() *tls.Config {
	pair := must[tls.Certificate](l.t)(tls.LoadX509KeyPair(l.shared("pki/client.pem"), l.shared("pki/client.key")))
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must[[]byte](l.t)(os.ReadFile(l.shared("pki/ca.pem"))))
	return config
}

// setUp runs a script on all hosts at once, with the variables NAME and IP.
func (l productionLab) setUp(script string) {
	l.t.Helper()
	check(l.t, l.Each(testContext(l.t), script))
}

// awaitAll repeats a script until it succeeds on all hosts.
func (l productionLab) awaitAll(script string) {
	l.t.Helper()
	l.await(script, func() (bool, error) {
		err := l.Each(testContext(l.t), script)
		if err != nil {
			time.Sleep(time.Second) // the hosts need the CPU
		}
		return err == nil, err
	})
}

// writeEnv writes a service's env file on each host.
func (l productionLab) writeEnv(service string, lines ...string) {
	l.setUp("install -d /etc/theseus/services; umask 077; cat > /etc/theseus/services/" + service + ".env <<'END'\n" + strings.Join(lines, "\n") + "\nEND")
}

// wantRegisterAsks checks that a registration is refused with these words.
func (l productionLab) wantRegisterAsks(words ...string) {
	l.t.Helper()
	wantWords(l.t, l.on(l.Hosts[0], "if theseus service register --yes; then exit 1; fi"), words...)
}

// register registers all that runs on the hosts, and checks that it includes these services.
func (l productionLab) register(services ...string) {
	l.t.Helper()
	l.awaitAll("theseus service register --yes >> register.log 2>&1 || { tail -n 5 register.log; exit 1; }")
	for _, out := range l.onEach("theseus host enable --undo=false; cat register.log") {
		l.t.Log(out)
		for _, name := range services {
			wantWords(l.t, out, "registered "+name+" ")
		}
	}
	for _, name := range services {
		l.awaitHealthy(name)
	}
}

// wantCluster checks that the instances of a service name one cluster, which matches a pattern. The result checks that
// they still name that one.
func (l productionLab) wantCluster(service, pattern string) (wantSame func()) {
	l.t.Helper()
	s := awaitAnswer(l.hostLab, "/api/v3/services/"+service, func(s model.Service) bool {
		return !slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Cluster == "" })
	})
	name := s.Members[0].Cluster
	l.t.Logf("%s is the cluster %s", service, name)
	for _, m := range s.Members {
		if m.Cluster != name || !regexp.MustCompile("^"+pattern+"$").MatchString(name) {
			l.t.Errorf("%s names the cluster %q, want the same on all hosts, like %s", m.Name, m.Cluster, pattern)
		}
	}
	return func() {
		l.t.Helper()
		l.awaitAll("{ theseus service test " + service + " -o table || true; } | grep '^cluster ' | tee /dev/stderr | grep -F ' " + name + "'")
	}
}

// starts returns an ID of the last start of a unit on each host.
func (l productionLab) starts(unit string) []string {
	return l.onEach("systemctl show --property InvocationID --value " + unit)
}

func (l productionLab) wantRestarted(unit string, before []string) {
	l.t.Helper()
	for i, now := range l.starts(unit) {
		if now == before[i] {
			l.t.Errorf("%s was not restarted on %s", unit, l.Hosts[i].Name)
		}
	}
}

// restart restarts a service on all hosts.
func (l productionLab) restart(service, unit string) {
	l.t.Helper()
	before := l.starts(unit)
	l.theseus(0, "service restart "+service+" --probation 1s")
	l.wantRestarted(unit, before)
	l.awaitHealthy(service)
}

// patch installs the newest builds, and checks that this restarts a unit, if Debian offers two. A patch of libraries comes first.
func (l productionLab) patch(unit string) {
	l.t.Helper()
	l.patchLibraries(unit)
	if slices.Equal(l.Oldest, l.Newest) {
		l.t.Logf("no patch, because Debian offers only %s", l.Newest)
		return
	}
	before := l.starts(unit)
	l.theseus(0, patchNow)
	endsAs(l.t, l.awaitEnd(), model.OutcomeCompleted)
	l.setUp(l.Installed())
	l.wantRestarted(unit, before)
}

// peerListers are the services whose lists of peers only these tests get from the real programs.
var peerListers = []string{"galera", "nats", "patroni-orders", "rabbitmq", "zookeeper"}

// awaitPeers waits until the peers that a service lists have put all hosts in one budget, although one has no instance.
func (l productionLab) awaitPeers(service string) {
	l.t.Helper()
	awaitAnswer(l.hostLab, "/api/v3/hosts/groups", func(all []model.Group) bool {
		return slices.ContainsFunc(all, func(g model.Group) bool {
			return strings.HasPrefix(g.Name, "the peers of "+service) && len(g.Hosts) == len(l.Hosts)
		})
	})
}

// wantUnknownPeerCounted releases a service on one host, and first freezes and then stops its unit there. A restart
// must stop nothing on the other hosts, in the end because of a safe-to-stop with these words. The unit stays stopped.
func (l productionLab) wantUnknownPeerCounted(down *lab.Host, service, unit string, words ...string) {
	l.t.Helper()
	l.wantUnknownPeerCountedBy(l.others(down), down, service, unit, words...)
}

// wantUnknownPeerCountedBy is like wantUnknownPeerCounted where only some hosts refuse.
func (l productionLab) wantUnknownPeerCountedBy(refusing []*lab.Host, down *lab.Host, service, unit string, words ...string) {
	l.t.Helper()
	l.on(down, "theseus service release "+service)
	awaitAnswer(l.hostLab, "/api/v3/services", func(all []model.Service) bool {
		return slices.ContainsFunc(all, func(s model.Service) bool { return s.Name == service && len(s.Members) == len(l.Hosts)-1 })
	})
	if slices.Contains(peerListers, service) {
		l.awaitPeers(service)
	}
	before := l.starts(unit)
	l.on(down, "systemctl kill --signal STOP "+unit)
	l.theseus(6, "service restart "+service+" --ignore unadopted")
	if now := l.starts(unit); !slices.Equal(now, before) {
		l.t.Errorf("%s was restarted while a peer was frozen", unit)
	}
	l.on(down, "systemctl kill --signal CONT "+unit+"; systemctl disable --now "+unit)
	hasWords := func(out string) bool {
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(out, w) })
	}
	for _, h := range refusing {
		l.await("safe-to-stop to fail on "+h.Name, func() (bool, error) {
			out, err := h.Run(testContext(l.t), "theseus service test "+service+" -o table || true")
			return hasWords(out), errors.Join(err, errors.New(out))
		})
	}
	before = l.starts(unit)
	l.await("a refusal by safe-to-stop", func() (bool, error) { // on a busy machine that command may time out instead
		out := l.theseus(6, "service restart "+service)
		return hasWords(out), errors.New(out)
	})
	if now := l.starts(unit); !slices.Equal(now, before) {
		l.t.Errorf("%s was restarted while a peer was down", unit)
	}
}

// wantWrites stops the traffic, and waits until the script prints every acknowledged key on each host.
func (l productionLab) wantWrites(c *lab.Traffic, list string) {
	l.t.Helper()
	endTraffic(l.t, c)
	for _, h := range l.Hosts {
		l.await("the acknowledged writes on "+h.Name, func() (bool, error) {
			keys, err := h.Run(testContext(l.t), list)
			if lost := c.Lost(keys); err == nil && len(lost) > 0 {
				err = fmt.Errorf("%d are lost, such as %s", len(lost), lost[0])
			}
			return err == nil, err
		})
	}
}
