//go:build thorough

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// etcdSetup installs Debian's etcd and Theseus inside a machine. It needs $NAME and $IP.
//
// One more byte makes the installed binary differ from the package's, as before a security update.
// The election timeout is long so that a busy machine does not move the leader. The drop-in logs
// each stop and start, so no outage is too short to be seen.
const etcdSetup = `
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
dpkg --install etcd-*.deb > /dev/null
echo >> /usr/bin/etcd
cat > /etc/default/etcd <<END
ETCD_NAME=$NAME
ETCD_LISTEN_CLIENT_URLS=http://$IP:2379
ETCD_ADVERTISE_CLIENT_URLS=http://$IP:2379
ETCD_LISTEN_PEER_URLS=http://$IP:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$IP:2380
ETCD_INITIAL_CLUSTER=n1=http://127.28.3.1:2380,n2=http://127.28.3.2:2380,n3=http://127.28.3.3:2380
ETCD_ELECTION_TIMEOUT=5000
END
cat > event <<END
#!/bin/sh
[ \$1 != stop ] || role=\$(curl -fsS http://$IP:2379/metrics | grep '^etcd_server_is_leader')
echo "\$(date +%s%N) $NAME \$1 \$role" >> $PWD/events
END
chmod +x event
cp /lib/systemd/system/etcd.service /run/units; mkdir /run/units/etcd.service.d
printf '[Service]\nExecStartPost=%s ready\nExecStop=%s stop\nExecStopPost=%s exited\n' "$PWD/event"{,,} > /run/units/etcd.service.d/events.conf

id theseus 2>/dev/null || useradd --system theseus
install -d -o theseus /opt/theseus/bin; install -o theseus theseusd /opt/theseus/bin
install -D theseusd /usr/lib/theseus/theseusd; install theseus /usr/bin
mkdir -p /etc/theseus/services; install -m 644 release.key.pub /etc/theseus/release.pub
printf '%s\n' "name: $NAME" "listen: $IP:8092" "advertise: $IP" 'trusted-key: [/etc/theseus/release.pub]' > /etc/theseus/config.yaml
echo "URL=http://$IP:2379" > /etc/theseus/services/etcd.env
systemctl daemon-reload; systemctl start --no-block etcd`

const etcdLogin = `export THESEUS_ENDPOINT=https://127.28.3.1:8092 THESEUS_CA_CERT=/var/lib/theseus/tls/ca.pem THESEUS_KEY="admin:$(cat /var/lib/theseus/admin-password)"; `

func etcdIP(host int) string { return "127.28.3." + strconv.Itoa(host+1) }

// bootEtcdHost boots a systemd machine with the shipped units and starts etcd in it.
func bootEtcdHost(t *testing.T, host int, debs []string) operator {
	dir := directoryOf(t, nil)
	check(t, os.Chmod(dir, 0o755))
	for _, file := range append([]string{cli(t), filepath.Join(binaries(t, v100), "theseusd")}, debs...) {
		check(t, lab.CopyFile(file, filepath.Join(dir, filepath.Base(file))))
	}
	units := map[string]string{}
	for _, path := range []string{"docs/systemd/theseusd.service", "deploy/package/theseus-service-helper.socket", "deploy/package/theseus-service-helper.service"} {
		units[filepath.Base(path)] = shippedFile(t, path)
	}
	m, err := lab.BootSystemd(within(t), t.TempDir(), dir, units)
	check(t, err)
	t.Cleanup(func() { check(t, m.Halt(context.Background())) })
	o := operator{t, m, dir}
	o.types(fmt.Sprintf("NAME=n%d IP=%s", host+1, etcdIP(host)) + etcdSetup)
	return o
}

// etcdWriter writes one key after another, to each instance in turn.
type etcdWriter struct {
	acknowledged []string
	failed       int           // requests; the next instance gets the next key
	stall        time.Duration // the longest time without an acknowledgement
}

func (w *etcdWriter) run(ctx context.Context) {
	client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	last := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		key := "load/" + strconv.Itoa(i)
		body, _ := json.Marshal(map[string][]byte{"key": []byte(key), "value": []byte("x")})
		answer, err := client.Post("http://"+etcdIP(i%3)+":2379/v3/kv/put", "application/json", bytes.NewReader(body))
		w.stall = max(w.stall, time.Since(last))
		if err == nil {
			answer.Body.Close()
		}
		if err == nil && answer.StatusCode == http.StatusOK {
			w.acknowledged, last = append(w.acknowledged, key), time.Now()
		} else {
			w.failed++
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// wantEtcdTurns checks and clears the units' events: each host stopped once, while the others
// were ready, and only the last one was the leader.
func wantEtcdTurns(t *testing.T, hosts []operator) {
	t.Helper()
	var events []string
	for _, h := range hosts {
		events = append(events, strings.Split(h.types("cat events; rm events"), "\n")...)
	}
	slices.Sort(events)
	down, stopped, led := map[string]bool{}, map[string]bool{}, ""
	for _, event := range events {
		fields := strings.Fields(event)
		name, kind := fields[1], fields[2]
		if down[name] = true; kind == "ready" {
			delete(down, name)
		}
		if len(down) > 1 {
			t.Errorf("two instances were down at %q", event)
		}
		if kind == "stop" {
			stopped[name], led = true, led+fields[len(fields)-1]
		}
	}
	if len(stopped) != 3 || led != "001" {
		t.Errorf("want three hosts stopped, the leader last:\n%s", strings.Join(events, "\n"))
	}
}

// The unchanged recipe, with Debian's etcd and its unit, on three systemd machines with the root helper.
func TestService_Etcd(t *testing.T) {
	t.Parallel()
	downloads := t.TempDir()
	must[string](t)(lab.Output(within(t), downloads, os.Environ(), "apt-get", "download", "etcd-server", "etcd-client"))
	debs := must[[]string](t)(filepath.Glob(filepath.Join(downloads, "*.deb")))
	var hosts []operator
	for i := range 3 {
		hosts = append(hosts, bootEtcdHost(t, i, debs))
	}
	first := hosts[0]
	each := func(script string) (outputs []string) {
		for _, h := range hosts {
			outputs = append(outputs, h.types(script))
		}
		return outputs
	}
	const pid = "systemctl show etcd --property MainPID --value"
	wantBinary := func(sum string) {
		t.Helper()
		if got := each("sha256sum < /proc/$(" + pid + ")/exe"); !slices.Equal(got, []string{sum, sum, sum}) {
			t.Fatalf("the instances run %q, want %q", got, sum)
		}
	}
	each("systemctl start etcd")
	pids, baseline := each(pid), first.types("sha256sum < /usr/bin/etcd")

	var writer etcdWriter
	var writing sync.WaitGroup
	ctx, cancel := context.WithCancel(within(t))
	writing.Go(func() { writer.run(ctx) })
	stopWriter := func() { cancel(); writing.Wait() }
	defer stopWriter()

	first.types("systemctl start theseusd; " + etcdLogin + "theseus system ha join-token > join-token")
	check(t, lab.CopyFile(key(t, "release"), filepath.Join(first.dir, "packages.key")))
	first.types("theseus service init etcd; theseus package build etcd.yaml --key packages.key -o etcd.zip")
	for _, h := range hosts[1:] {
		for _, name := range []string{"join-token", "etcd.zip"} {
			check(t, lab.CopyFile(filepath.Join(first.dir, name), filepath.Join(h.dir, name)))
		}
		h.types(`install -m 400 -o theseus join-token /etc/theseus
			printf '%s\n' 'join: https://127.28.3.1:8092' 'join-token-file: /etc/theseus/join-token' >> /etc/theseus/config.yaml
			systemctl start theseusd`)
	}
	each("theseus service adopt etcd.zip --trusted-key release.key.pub --yes; apt-mark showhold | grep -x etcd-server")
	if now := each(pid); !slices.Equal(now, pids) {
		t.Fatalf("adoption restarted etcd: processes %q, before %q", now, pids)
	}
	first.types(etcdLogin + "theseus service show etcd -o table")

	began := time.Now()
	first.types(etcdLogin + "theseus system upgrade etcd.zip --probation 1s --soak 1h")
	upgrade := time.Since(began)
	wantBinary(first.types("dpkg --fsys-tarfile etcd-server_*.deb | tar -xO ./usr/bin/etcd | sha256sum"))
	wantEtcdTurns(t, hosts)
	first.types(etcdLogin + "theseus service show etcd -o table; theseus system upgrade status -o table")
	snapshots := each(`for file in /var/backups/theseus-services/etcd/*/etcd.db; do [ ! -e "$file" ] || etcdctl snapshot status "$file"; done`)
	if len(slices.DeleteFunc(snapshots, func(s string) bool { return s == "" })) != 1 {
		t.Error("want a snapshot on exactly one host")
	}

	began = time.Now()
	first.types(etcdLogin + "theseus system upgrade rollback")
	rollback := time.Since(began)
	wantBinary(baseline)
	wantEtcdTurns(t, hosts)
	first.types(etcdLogin + "theseus service show etcd -o table; theseus system upgrade status -o table")

	stopWriter()
	t.Logf("upgrade %s, rollback %s; %d writes acknowledged, %d failed, longest stall %s", upgrade, rollback, len(writer.acknowledged), writer.failed, writer.stall)
	if len(writer.acknowledged) == 0 {
		t.Fatal("no write was acknowledged")
	}
	for i, h := range hosts {
		keys := strings.Fields(must[string](t)(h.m.Output(within(t), "etcdctl", "--endpoints", "http://"+etcdIP(i)+":2379", "--command-timeout", "1m", "get", "--prefix", "--keys-only", "load/")))
		for _, key := range writer.acknowledged {
			if _, found := slices.BinarySearch(keys, key); !found {
				t.Fatalf("n%d lost the acknowledged write %s", i+1, key)
			}
		}
	}
}
