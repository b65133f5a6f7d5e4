//go:build thorough

package e2e

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/crypto/bcrypt"

	"github.com/theseusd/theseus/e2e/lab"
)

// productionNATS takes clients only with a certificate and a password, has only the hash of the system account's
// password, and stops in lame duck mode.
const productionNATS = `install -d -o nats /var/lib/orders
echo >> /usr/sbin/nats-server # Debian may offer only one build
cat > /etc/nats/orders.conf <<END
server_name: orders-$NAME
listen: $IP:14222
https: 127.0.0.1:18222
lame_duck_duration: 30s
lame_duck_grace_period: 1s
jetstream {store_dir: /var/lib/orders}
tls {include tls.conf}
cluster {name: orders, listen: $IP:16222, routes: [tls://n1:16222, tls://n2:16222, tls://n3:16222], tls {include tls.conf}}
system_account: OPS
accounts {
  OPS {users: [{user: ops, password: "$HASH"}]}
  SHOP {jetstream: enabled, users: [{user: shop, password: \$SHOP_PASSWORD}]}
}
END
echo 'cert_file: /etc/nats/host.pem, key_file: /etc/nats/host.key, ca_file: /etc/nats/ca.pem, verify: true, timeout: 30' > /etc/nats/tls.conf
mkdir /etc/systemd/system/nats-server.service.d
printf '%s\n' '[Service]' Environment=SHOP_PASSWORD=S3cret-shop ExecStart= 'ExecStart=/usr/sbin/nats-server -c /etc/nats/orders.conf' \
	ExecStop= KillSignal=SIGUSR2 TimeoutStopSec=150 > /etc/systemd/system/nats-server.service.d/orders.conf
systemctl daemon-reload; systemctl enable --now nats-server`

type natsDialer struct{ dial lab.Dialer }

func (d natsDialer) Dial(network, address string) (net.Conn, error) {
	return d.dial(context.Background(), network, address)
}

func TestProduction_NATS(t *testing.T) {
	t.Parallel()
	const service, unit = "nats", "nats-server"
	l := newProductionLab(t, nil, []string{"nats-server"})
	hash := must[[]byte](t)(bcrypt.GenerateFromPassword([]byte("S3cret-ops"), bcrypt.MinCost))
	l.setUp("HASH='" + string(hash) + "'; " + giveCertificates("/etc/nats", "nats") + productionNATS)

	c := must[*nats.Conn](t)(nats.Connect(strings.Join(l.Addresses("14222"), ","), nats.Secure(l.clientTLS()), nats.UserInfo("shop", "S3cret-shop"),
		nats.SetCustomDialer(natsDialer{l.Dial}), nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1)))
	t.Cleanup(c.Close)
	js := must[nats.JetStreamContext](t)(c.JetStream())
	l.await("a stream with a consumer", func() (bool, error) {
		_, err := js.AddStream(&nats.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.*"}, Replicas: 3})
		if err == nil {
			_, err = js.AddConsumer("ORDERS", &nats.ConsumerConfig{Durable: "shipping", AckPolicy: nats.AckExplicitPolicy})
		}
		return err == nil, err
	})

	l.awaitAll("{ ! theseus service register --yes 2>&1 || theseus service release nats; } | grep 'set NATS_USER and NATS_PASSWORD, or NATS_CREDS, in /etc/theseus/services/nats.env'")
	l.writeEnv(service, "NATS_USER=ops", "NATS_PASSWORD=S3cret-ops")
	l.register(service)
	wantSameCluster := l.wantCluster(service, `orders`)
	wantWords(t, l.on(l.Hosts[0], "theseus service test nats -o table || true"), "MONITOR_URL=https://127.0.0.1:18222 from /etc/nats/orders.conf")

	traffic := startTraffic(t, func(key int) error {
		_, err := js.Publish(fmt.Sprint("orders.", key), nil, nats.AckWait(2*time.Second))
		return err
	})
	l.restart(service, unit)
	l.setUp("journalctl --unit nats-server | grep 'Entering lame duck mode'")
	l.patch(unit)
	wantSameCluster()

	// The upgrade uses Debian's stop, and opens the monitoring ports to the other hosts, which makes the login needless.
	l.setUp(`sed -i '/Stop\|Kill/d' /etc/systemd/system/nats-server.service.d/orders.conf; systemctl daemon-reload
		sed -i s/127.0.0.1:18222/0.0.0.0:18222/ /etc/nats/orders.conf`)
	l.adoptRecipe(service, "", "nats-server")
	l.upgradeAdopted(unit)
	l.writeEnv(service)

	endTraffic(t, traffic)
	l.await("the acknowledged writes", func() (bool, error) {
		info, err := js.StreamInfo("ORDERS", &nats.StreamInfoRequest{SubjectsFilter: ">"})
		if err != nil {
			return false, err
		}
		var keys strings.Builder
		for subject := range info.State.Subjects {
			fmt.Fprintln(&keys, strings.TrimPrefix(subject, "orders."))
		}
		lost := traffic.Lost(keys.String())
		return len(lost) == 0, fmt.Errorf("lost: %q", lost)
	})
	l.wantUnknownPeerCounted(l.Hosts[2], service, unit, "only 1 of 3 replicas of the meta group would be left", "orders-n3")
}
