package lab

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// PatroniStack is etcd, Patroni, pgbouncer, HAProxy and keepalived on each of three hosts, with TLS and passwords. Clients
// connect to a floating address. HAProxy asks Patroni for the roles, and sends the clients to pgbouncer. On a PatroniRoot
// each host also runs a container. At first n1 leads, and n3 has the address.
type PatroniStack struct {
	*Network
	Apt *Repository
}

// PatroniTimers are the variables of patroni_host.sh that say how soon the stack reacts.
type PatroniTimers string

const (
	// UsualTimers are those of common playbooks. HAProxy also cuts the connections of a server that it marks down.
	UsualTimers PatroniTimers = "ELECTION_MS=5000 TTL=30 LOOP_WAIT=10 ADVERT=2 " +
		"CHECKS='inter 3s fastinter 1s fall 3 rise 4 on-marked-down shutdown-sessions'"
	// PatientTimers let a process go without CPU for 10 s before etcd elects, and for half a minute before any client notices.
	PatientTimers PatroniTimers = "ELECTION_MS=10000 TTL=300 LOOP_WAIT=3 ADVERT=10 CHECKS='inter 5s fastinter 200ms fall 8 rise 2'"
)

const (
	floatingIP = "192.0.2.100"
	// ShopPassword is that of the clients, whose user is shop.
	ShopPassword = "S3cret-shop"
	// Patronictl begins a command of a script.
	Patronictl = "patronictl --config-file /etc/patroni/orders.yml "
	askPatroni = "curl -fsS --cacert /share/pki/ca.pem https://127.0.0.1:8008"
	superuser  = "psql -XAtq --username postgres --command "
)

// PatroniServices are the names under which Theseus registers the stack.
var PatroniServices = []string{"etcd", "patroni", "pgbouncer", "haproxy"}

//go:embed patroni_host.sh
var patroniHost string

// The hosts share one certificate. It has no common name, which etcd's gateway would refuse.
const patroniCertificates = `mkdir /share/pki; cd /share/pki
new="openssl req -x509 -noenc -days 7 -newkey ec -pkeyopt group:prime256v1"
$new -subj /O=authority -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign
$new -subj /O=orders -keyout host.key -out host.pem -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
	-addext subjectAltName=IP:127.0.0.1,IP:$N1,IP:$N2,IP:$N3,IP:$FLOATING`

const routerSettings = "echo 1 | tee /proc/sys/net/ipv4/ip_nonlocal_bind /proc/sys/net/ipv4/ip_forward"

// StartPatroni starts the stack on three hosts that have booted a PatroniRoot or a SmallPatroniRoot.
func (n *Network) StartPatroni(ctx context.Context, timers PatroniTimers) (*PatroniStack, error) {
	s := &PatroniStack{Network: n, Apt: n.NewSecurityRepository()}
	if err := s.configure(ctx, timers); err != nil {
		return nil, err
	}
	steps := []struct{ host, script string }{
		{"n3", "systemctl start keepalived"},
		{"n1", "systemctl start patroni; " + askPatroni + "/primary"},
		{"n1", superuser + `"create role shop login password '` + ShopPassword + `';
			create table load (key text); grant all on load to shop"`},
		{"n2", "systemctl start patroni"},
		{"n3", "systemctl start patroni; " + hasAddress},
	}
	for _, step := range steps {
		if err := s.Part(step.host).awaitEach(ctx, step.script); err != nil {
			return nil, err
		}
	}
	if err := n.Each(ctx, "systemctl start keepalived"); err != nil {
		return nil, err
	}
	return s, s.AwaitSettled(ctx)
}

func (s *PatroniStack) configure(ctx context.Context, timers PatroniTimers) error {
	if err := os.Symlink(s.Hosts[0].root+patroniDebs, s.shared("debs")); err != nil { // for Repository.Rebuild
		return err
	}
	if err := s.Apt.Publish(ctx); err != nil {
		return err
	}
	variables := fmt.Sprintf("%s FLOATING=%s PASSWORD=%s\n", timers, floatingIP, ShopPassword)
	for i, h := range s.Hosts {
		variables += fmt.Sprintf("N%d=%s\n", i+1, h.IP)
		// On the host itself these settings of its namespace are read-only.
		if _, err := Output(ctx, "/", nil, "nsenter", "--net="+h.namespace.path(), "sh", "-c", routerSettings); err != nil {
			return err
		}
	}
	if _, err := s.Hosts[0].Run(ctx, variables+patroniCertificates); err != nil {
		return err
	}
	if err := os.WriteFile(s.shared("patroni_host.sh"), []byte(variables+patroniHost), 0o644); err != nil {
		return err
	}
	return s.Each(ctx, ". /share/patroni_host.sh")
}

const (
	hasAddress = "ip address show dev eth0 | grep -F " + floatingIP + "/"
	settled    = `up=$(curl -fsS "http://$IP:7000/;csv" | awk -F , '$2 ~ /^n/ && $18 != "DOWN" { printf "%s:%s ", $1, $18 }'); echo $up
[ "$up" = "writes:UP reads:UP reads:UP " ]
` + superuser + `"select not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver where status = 'streaming')" | grep t`
)

// AwaitSettled waits until both replicas stream, and each HAProxy has one server for writes and two for reads.
func (s *PatroniStack) AwaitSettled(ctx context.Context) error { return s.awaitEach(ctx, settled) }

// Leader returns the host of the primary.
func (s *PatroniStack) Leader(ctx context.Context) (_ *Host, failures error) {
	for _, h := range s.Hosts {
		_, err := h.Run(ctx, askPatroni+"/primary")
		if err == nil {
			return h, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

// Switchover makes the next host the leader, as an operator would without Theseus.
func (s *PatroniStack) Switchover(ctx context.Context) error {
	leader, err := s.Leader(ctx)
	if err != nil {
		return err
	}
	next := s.Hosts[(slices.Index(s.Hosts, leader)+1)%len(s.Hosts)]
	// patronictl also exits with 0 if Patroni refuses, as it does until the candidate has reported its position.
	script := askPatroni + "/primary || { " + Patronictl + "switchover --force --candidate $NAME; exit 1; }"
	if err := s.Part(next.Name).awaitEach(ctx, script); err != nil {
		return err
	}
	if err := s.AwaitSettled(ctx); err != nil {
		return err
	}
	// The old leader's pgbouncer refuses its clients for 15 s after a failed login to PostgreSQL.
	return s.awaitEach(ctx, "psql -X --command 'select 1' postgres://shop:"+ShopPassword+"@$IP:6432/postgres")
}

// Register hands the stack and its hosts to Theseus with the README's commands, and without any env file.
func (s *PatroniStack) Register(ctx context.Context, api *HostAPI) error {
	if err := s.Each(ctx, "theseus service register --yes; theseus host enable --undo --take-over"); err != nil {
		return err
	}
	for _, service := range PatroniServices {
		if err := api.AwaitHealthy(ctx, service); err != nil {
			return err
		}
	}
	return nil
}

// AsksForReboot is a change for Repository.Rebuild. The build asks only once, and not again after an undo.
const AsksForReboot = `sed -i "1a [ -e /var/lib/asked-$1 ] || touch /var/lib/asked-$1 /run/reboot-required" DEBIAN/postinst`

// OfferUpdates offers Debian's updates for a PatroniRoot, and returns their number. A build of pgbouncer that asks for a reboot
// stands in for a kernel.
func (s *PatroniStack) OfferUpdates(ctx context.Context) (int, error) {
	root := s.Hosts[0].root
	stock, err := s.Apt.OfferStockUpdates(ctx, root)
	if err != nil {
		return 0, err
	}
	own, _ := filepath.Glob(root + patroniDebs + "/newest/*.deb") // the pattern is valid
	if err := s.Apt.PublishFiles(ctx, own...); err != nil {
		return 0, err
	}
	return stock + len(own), s.Apt.Rebuild(ctx, "pgbouncer", "a", AsksForReboot)
}
