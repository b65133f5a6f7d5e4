//go:build thorough

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/theseusd/theseus/e2e/lab"
)

// productionRabbitMQ has its own node name and port, and takes clients only with a certificate and a password.
// Erlang gets one scheduler, because the hosts share their cores. Only the first node is listed, because it starts
// alone, and RabbitMQ 4 would wait for the others.
const productionRabbitMQ = `install -d /etc/rabbitmq/conf.d /etc/systemd/system/rabbitmq-server.service.d
echo NODENAME=orders@$NAME > /etc/rabbitmq/rabbitmq-env.conf
cat > /etc/rabbitmq/rabbitmq.conf <<END
default_user = shop
default_pass = S3cret-shop
cluster_partition_handling = pause_minority
cluster_formation.peer_discovery_backend = classic_config
cluster_formation.classic_config.nodes.1 = orders@n1
log.file = /var/log/rabbitmq/orders.log
END
cat > /etc/rabbitmq/conf.d/tls.conf <<END
listeners.tcp = none
listeners.ssl.1 = $IP:15671
ssl_options.cacertfile = /etc/rabbitmq/ca.pem
ssl_options.certfile = /etc/rabbitmq/host.pem
ssl_options.keyfile = /etc/rabbitmq/host.key
ssl_options.verify = verify_peer
ssl_options.fail_if_no_peer_cert = true
END
printf S3cret-cookie | install -o rabbitmq -m 400 /dev/stdin /var/lib/rabbitmq/.erlang.cookie
printf '%s\n' '[Service]' 'Environment="ERL_FLAGS=+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none"' > /etc/systemd/system/rabbitmq-server.service.d/lab.conf
systemctl daemon-reload`

const startRabbitMQ = "systemctl enable --now rabbitmq-server || { journalctl --unit rabbitmq-server --lines 30; tail -n 30 /var/log/rabbitmq/*.log; exit 1; }"

// orders is a client of a quorum queue, which moves to another node after a failure.
type orders struct {
	l          productionLab
	connection *amqp.Connection
	channel    *amqp.Channel
}

func (o *orders) connect(host int) (err error) {
	if o.channel != nil && !o.channel.IsClosed() {
		return nil
	}
	o.close()
	dial := func(network, address string) (net.Conn, error) { return o.l.Dial(o.l.t.Context(), network, address) }
	c, err := amqp.DialConfig("amqps://shop:S3cret-shop@"+o.l.Addresses("15671")[host%3], amqp.Config{Dial: dial, TLSClientConfig: o.l.clientTLS(), Heartbeat: time.Minute})
	if err != nil {
		return err
	}
	o.connection = c
	if o.channel, err = c.Channel(); err != nil {
		return err
	}
	return o.channel.Confirm(false)
}

func (o *orders) close() {
	if o.connection != nil {
		o.connection.CloseDeadline(time.Now().Add(time.Second))
	}
}

func (o *orders) send(key int) error {
	time.Sleep(200 * time.Millisecond) // the hosts need the CPU
	if err := o.connect(key); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(o.l.t.Context(), 10*time.Second)
	defer cancel()
	confirmation, err := o.channel.PublishWithDeferredConfirm("", "orders", false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: fmt.Append(nil, key)})
	if err != nil {
		return err
	}
	if confirmed, err := confirmation.WaitContext(ctx); !confirmed {
		return errors.Join(errors.New("not confirmed"), err)
	}
	return nil
}

// startOrders forms the cluster, and starts a client. The result stops it, and checks that no message is lost.
func startOrders(l productionLab) (wantWrites func()) {
	l.on(l.Hosts[0], startRabbitMQ)
	l.setUp(startRabbitMQ)
	o := &orders{l: l}
	l.t.Cleanup(o.close)
	l.await("a quorum queue", func() (bool, error) {
		err := o.connect(0)
		if err == nil {
			_, err = o.channel.QueueDeclare("orders", true, false, false, false, amqp.Table{"x-queue-type": "quorum"})
		}
		return err == nil, err
	})
	traffic := startTraffic(l.t, o.send)
	return func() {
		endTraffic(l.t, traffic)
		check(l.t, o.connect(0))
		queue := must[amqp.Queue](l.t)(o.channel.QueueDeclarePassive("orders", true, false, false, false, nil))
		messages, err := o.channel.ConsumeWithContext(testContext(l.t), "orders", "", true, false, false, false, nil)
		check(l.t, err)
		var keys strings.Builder
		for range queue.Messages {
			fmt.Fprintf(&keys, "%s\n", (<-messages).Body)
		}
		if lost := traffic.Lost(keys.String()); len(lost) > 0 {
			l.t.Errorf("the confirmed messages %q are lost", lost)
		}
	}
}

// The tests of RabbitMQ run alone. Each call of its CLI starts Erlang, and beside other tests safe-to-stop can
// exceed the time limit of the checks.
func TestProduction_RabbitMQ(t *testing.T) {
	const service, unit = "rabbitmq", "rabbitmq-server"
	l := newProductionLab(t, nil, []string{"rabbitmq-server"})
	l.setUp(giveCertificates("/etc/rabbitmq", "rabbitmq") + productionRabbitMQ)
	wantWrites := startOrders(l)
	l.register(service)
	wantSameCluster := l.wantCluster(service, `[-\w]{22}`)
	l.restart(service, unit)
	l.setUp("grep 'being put into maintenance' /var/log/rabbitmq/orders.log")
	l.patch(unit)
	wantSameCluster()

	// Without a restart, the node has to be revived.
	l.theseus(0, "host maintenance enter n2 --reason test --wait 10m")
	l.theseus(0, "host maintenance exit n2")
	l.awaitAll("[ $NAME != n2 ] || grep 'revived from maintenance' /var/log/rabbitmq/orders.log") // the log is buffered
	// The client checks of the turns are in the log too. Each list here has a probe, and about one a minute has those checks.
	const duringProbes = `accepted() { grep -c 'accepting AMQP connection.*192.0.2.1:[0-9]* ->' /var/log/rabbitmq/orders.log; }
		before=$(accepted); for i in {1..15}; do theseus service list > /dev/null; sleep 3; done; echo $(($(accepted) - before))`
	if probes := l.on(l.Hosts[0], duringProbes); len(probes) > 1 {
		t.Errorf("the log has %s connections of probes", probes)
	}

	wantWrites()
	wantNoRefusedLogin(l)

	pair := &orders{l: l}
	check(t, pair.connect(0))
	must[amqp.Queue](t)(pair.channel.QueueDeclare("pair", true, false, false, false, amqp.Table{"x-queue-type": "quorum", "x-quorum-initial-group-size": 2}))
	pair.close()
	wantWords(t, l.on(l.Hosts[0], "theseus service test rabbitmq -o table || true"), "1 queue(s) need this node, such as queue 'pair'")

	l.adoptRecipe(service, "", "rabbitmq-server")
	l.wantUnknownPeerCounted(l.Hosts[2], service, unit, "only 1 of 3 nodes would be left", "orders@n3")
}

// wantNoRefusedLogin checks that no node has logged or counted a refused login, until a password is guessed. RabbitMQ locks
// no client out, and fail2ban has no filter for it, so those lines and that counter are what an operator's own rule can watch.
func wantNoRefusedLogin(l productionLab) {
	const logged = "grep -iE 'login refused|access.refused|invalid credentials' /var/log/rabbitmq/orders.log"
	const counted = `rabbitmqctl eval 'lists:sum([N || A <- rabbit_core_metrics:get_auth_attempts(), {auth_attempts_failed, N} <- A]).'`
	l.setUp("if " + logged + "; then exit 1; fi; " + counted + " | grep -x 0")
	dial := func(network, address string) (net.Conn, error) { return l.Dial(l.t.Context(), network, address) }
	_, err := amqp.DialConfig("amqps://shop:wrong@"+l.Addresses("15671")[0], amqp.Config{Dial: dial, TLSClientConfig: l.clientTLS()})
	if !errors.Is(err, amqp.ErrCredentials) {
		l.t.Fatalf("a wrong password: got %v", err)
	}
	l.awaitOn(l.Hosts[0], logged+"; "+counted+" | grep -x 1")
}

// genericRabbitMQ installs the makers' generic build and Erlang below /opt.
const genericRabbitMQ = `useradd --system --create-home --home-dir /var/lib/rabbitmq rabbitmq; install -d -o rabbitmq /var/log/rabbitmq
mkdir /opt/rabbitmq; cp -r /share/build/old/{sbin,escript,plugins} /opt/rabbitmq
cat > /etc/systemd/system/rabbitmq-server.service <<END
[Service]
Type=notify
NotifyAccess=all
User=rabbitmq
WorkingDirectory=/var/lib/rabbitmq
Environment=PATH=/share/build/env/lib/erlang/bin:/usr/bin:/bin
ExecStart=/opt/rabbitmq/sbin/rabbitmq-server
TimeoutSec=600
[Install]
WantedBy=multi-user.target
END
`

// The upgrade goes from conda-forge's RabbitMQ 3.12 to its 3.13.
func TestProduction_RabbitMQSeries(t *testing.T) {
	const service, unit = "rabbitmq", "rabbitmq-server"
	old, next := filepath.Dir(fromCondaForge(t, "rabbitmq-server=3.12.13")), filepath.Dir(fromCondaForge(t, "rabbitmq-server=3.13.7"))
	l := newProductionLab(t, []string{"openssl"}, nil)
	must[string](t)(lab.Output(testContext(t), l.Shared, append(os.Environ(), "OLD="+old, "NEW="+next), "sh", "-ec",
		`mkdir build; cd build; cp -a $OLD/lib/rabbitmq old; cp -a $NEW/lib/rabbitmq new; mv $NEW env; sed -i 's/^SYS_PREFIX=.*/SYS_PREFIX=/' */sbin/rabbitmq-defaults`))
	l.setUp(genericRabbitMQ + giveCertificates("/etc/rabbitmq", "rabbitmq") + productionRabbitMQ)
	wantWrites := startOrders(l)
	l.adoptRecipe(service, `sed -i -e 's/^version: .*/version: 3.13.7/; s/^from: .*/from: ">= 3.12, < 3.14"/' \
		-e 's|^  /usr/lib/rabbitmq: .*|  /opt/rabbitmq/sbin: new/sbin\n  /opt/rabbitmq/escript: new/escript\n  /opt/rabbitmq/plugins: new/plugins|' rabbitmq.yaml`)
	l.upgradeAdopted(unit, "--ignore drift") // 3.13 lacks some files of 3.12
	wantWords(t, strings.Join(l.onEach("cat /var/backups/theseus-services/rabbitmq/*/definitions.json || true"), ""), `"orders"`)
	flags := l.on(l.Hosts[0], "cat /var/lib/rabbitmq/mnesia/orders@n1-feature_flags")
	if wantWords(t, flags, "message_containers"); strings.Contains(flags, "khepri_db") {
		t.Error("an experimental feature flag was enabled")
	}
	wantWrites()
}
