//go:build thorough

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// webClient has a connection of its own for each request.
func (l productionLab) webClient(limit time.Duration) *http.Client {
	config := l.clientTLS()
	config.InsecureSkipVerify = true // the certificates do not name the shared addresses
	return &http.Client{Timeout: limit, Transport: &http.Transport{DialContext: l.Dial, TLSClientConfig: config, DisableKeepAlives: true}}
}

// fetchPage returns the body of a page with the status 200.
func fetchPage(client *http.Client, url string) (string, error) {
	answer, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = errors.New(answer.Status)
	}
	return string(body), err
}

// productionNginx listens only on the host's address, with TLS and client certificates. A download takes 20 s.
const productionNginx = `rm /etc/nginx/sites-enabled/default; head -c 200000 /dev/zero > /var/www/html/large
cat > /etc/nginx/conf.d/shop.conf <<END
server {
	listen $IP:8443 ssl;
	server_name shop.example;
	ssl_certificate host.pem; ssl_certificate_key host.key; ssl_client_certificate ca.pem; ssl_verify_client on;
	location / { return 200 $NAME; }
	location = /large { root /var/www/html; limit_rate 10k; }
	location = /in-service { if (-f /var/lib/nginx/out-of-service) { return 503; } return 200; }
}
END
systemctl start nginx`

func TestProduction_Nginx(t *testing.T) {
	t.Parallel()
	l := newProductionLab(t, nil, []string{"nginx", "nginx-common"})
	l.setUp(giveCertificates("/etc/nginx", "root") + productionNginx)
	l.register("nginx")
	t.Log(l.on(l.Hosts[0], "theseus service test nginx -o table"))

	// Each client is its own balancer. Together they keep a download open on every host that is in service.
	client := l.webClient(testTimeout)
	var clients []*lab.Traffic
	for i := range 6 {
		clients = append(clients, startTraffic(t, func(key int) error {
			for next := i; ; next++ {
				site := "https://" + l.Addresses("8443")[next%3]
				if _, err := fetchPage(client, site+"/in-service"); err == nil {
					_, err := fetchPage(client, site+"/large")
					return err
				} else if next > i+6 {
					return fmt.Errorf("no host is in service: %w", err)
				}
			}
		}))
	}
	l.restart("nginx", "nginx")
	l.patch("nginx")
	for _, c := range clients {
		if endTraffic(t, c); c.Failed > 0 {
			t.Errorf("%d downloads failed", c.Failed)
		}
	}
}

const virtualAddress = "192.0.2.100"

// productionHAProxy has a virtual address, which n3 holds while it can.
const productionHAProxy = `cat /etc/haproxy/host.key >> /etc/haproxy/host.pem; touch /dev/log
cat > /etc/haproxy/edge.cfg <<END
global
	user haproxy
	chroot /var/lib/haproxy
	maxconn 100
	stats socket /run/haproxy/edge.sock mode 600 level admin
frontend shop
	mode http
	bind :8443 ssl crt /etc/haproxy/host.pem
	timeout client 1m
	http-request return status 200 content-type text/plain string $NAME
END
echo CONFIG=/etc/haproxy/edge.cfg >> /etc/default/haproxy
cat > /etc/keepalived/keepalived.conf <<END
\$SHARED=` + virtualAddress + `
vrrp_instance edge {
	state BACKUP
	interface eth0
	virtual_router_id 77
	priority 10${NAME#n}
	advert_int 1
	authentication {
		auth_type PASS
		auth_pass S3cret
	}
	unicast_src_ip $IP
	unicast_peer {
		@^n1 192.0.2.1
		@^n2 192.0.2.2
		@^n3 192.0.2.3
	}
	virtual_ipaddress {
		\${SHARED}/24 dev eth0
	}
}
END
systemctl start haproxy keepalived`

func TestProduction_HAProxy(t *testing.T) {
	t.Parallel()
	l := newProductionLab(t, []string{"keepalived"}, []string{"haproxy"})
	l.setUp(giveCertificates("/etc/haproxy", "root") + productionHAProxy)
	client := l.webClient(time.Second)
	awaitHolder := func(name string) {
		l.await(name+" to hold the address", func() (bool, error) {
			holder, err := fetchPage(client, "https://"+virtualAddress+":8443/")
			return holder == name, err
		})
	}
	awaitHolder("n3")
	l.register("haproxy")
	l.wantCluster("haproxy", `192\.0\.2\.\d+`)
	t.Log(l.on(l.Hosts[2], "theseus service test haproxy -o table"))

	// HAProxy must never stop on a host that has the address.
	l.setUp(`mkdir /etc/systemd/system/haproxy.service.d
		printf '[Service]\nExecStop=+/bin/sh -c "echo %s $$(ip -o address | grep -c ` + virtualAddress + `/) >> /share/stops"\n' $NAME > /etc/systemd/system/haproxy.service.d/stops.conf
		systemctl daemon-reload`)
	requests := startTraffic(t, func(int) error {
		_, err := fetchPage(client, "https://"+virtualAddress+":8443/")
		return err
	})
	l.restart("haproxy", "haproxy")
	awaitHolder("n3")
	if stops := strings.Split(l.on(l.Hosts[0], "cat /share/stops"), "\n"); len(stops) != 3 || stops[2] != "n3 0" {
		t.Errorf("HAProxy stopped as in %q, want n3 last", stops)
	}
	l.patch("haproxy")
	endTraffic(t, requests)
	if stops := strings.Fields(l.on(l.Hosts[0], "cat /share/stops")); slices.Contains(stops, "1") {
		t.Errorf("HAProxy stopped on the host with the address: %q", stops)
	}

	// Neither a maintainer script nor a boot brings the address back to a host in maintenance.
	awaitHolder("n3")
	n3 := l.Hosts[2]
	l.theseus(0, "host maintenance enter n3 --reason test --wait 10m")
	l.on(n3, "dpkg --install /share/debs/base/keepalived_*.deb; ! systemctl is-active keepalived")
	check(t, n3.PowerOff(testContext(t)))
	check(t, n3.PowerOn(testContext(t)))
	l.awaitAll("systemctl is-active multi-user.target")
	l.on(n3, "touch /dev/log; mkdir -p /run/haproxy; systemctl reset-failed; systemctl restart haproxy") // these hosts boot without them
	l.on(n3, "theseus service test haproxy; systemctl show keepalived | grep -x ExecMainStartTimestampMonotonic=0")
	l.theseus(0, "host maintenance exit n3")

	// No other keepalived runs, which the peers' HAProxy does not show.
	awaitHolder("n3")
	for _, h := range l.Hosts[:2] {
		l.on(h, "systemctl stop keepalived")
		wantWords(t, l.on(h, "! theseus service test haproxy -o table"), "keepalived.service does not run")
	}
	wantWords(t, l.on(l.Hosts[2], "! THESEUS_SERVICE=haproxy HAPROXY_CONF=/etc/haproxy/edge.cfg TAKEOVER_SECONDS=3 theseus recipe haproxy drain"), "no other host has taken the virtual address")
	awaitHolder("n3")
	l.setUp("systemctl start keepalived")
	l.awaitHealthy("haproxy")

	l.wantUnknownPeerCounted(l.Hosts[0], "haproxy", "haproxy", "peer 192.0.2.1 does not serve")
}

// productionPodman builds images of a web server, of which 1.0.2 fails its health check, and runs 1.0.0. The hosts
// are containers themselves, so podman gets no control groups, network or overlay of its own.
const productionPodman = `mkdir -p /dev/shm /dev/pts /usr/lib/shop
printf '%s\n' '[containers]' 'cgroups = "disabled"' 'default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]' '[engine]' 'cgroup_manager = "cgroupfs"' 'events_logger = "none"' > /etc/containers/containers.conf
printf '%s\n' '[storage]' 'driver = "vfs"' 'graphroot = "/var/lib/containers/storage"' 'runroot = "/run/containers/storage"' > /etc/containers/storage.conf
if [ $NAME = n1 ]; then
	for version in 1.0.0 1.0.1 1.0.2; do
		rm -rf image; mkdir -p image/{bin,www} /share/$version; cp /bin/busybox image/bin; ln -s busybox image/bin/sh
		[ $version = 1.0.2 ] || printf $version > image/www/version
		tar -C image -c . | podman import -q --change "LABEL org.opencontainers.image.version=$version" - shop:$version
		podman save -q -o /share/$version/image.tar shop:$version
	done
	podman rmi --all; touch /share/built
fi
until [ -e /share/built ]; do sleep 1; done; cp /share/1.0.0/image.tar /usr/lib/shop
cat > /etc/systemd/system/shop.service <<END
[Service]
Type=notify
NotifyAccess=all
TimeoutStartSec=5min
ExecStart=/usr/bin/podman run --detach --rm --replace --sdnotify=conmon --name shop-web --network host --stop-signal KILL --health-interval disable \\
	--health-retries 2 --health-on-failure kill --health-cmd "/bin/busybox wget -qO- http://$IP:8080/version" docker-archive:/usr/lib/shop/image.tar /bin/busybox httpd -f -p $IP:8080 -h /www
ExecStop=/usr/bin/podman stop --ignore shop-web
SuccessExitStatus=137
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload; systemctl enable --now shop || { journalctl -n 20 -u shop; exit 1; }`

func TestProduction_Podman(t *testing.T) {
	t.Parallel()
	l := newProductionLab(t, []string{"podman", "crun", "busybox-static"}, nil)
	l.setUp(productionPodman)
	wantVersion := func(version string) {
		for _, address := range l.Addresses("8080") {
			if got, err := fetchPage(l.webClient(time.Minute), "http://"+address+"/version"); got != version {
				t.Fatalf("%s serves %q (%v), want %s", address, got, err, version)
			}
		}
	}
	l.register("shop")
	t.Log(l.on(l.Hosts[0], "theseus service test shop -o table"))
	l.restart("shop", "shop")
	l.patchLibraries("shop")
	wantVersion("1.0.0")

	// The probes must not use up the retries of the container's own health check.
	l.on(l.Hosts[0], `podman exec shop-web /bin/busybox mv /www/version /www/aside
		for i in 1 2 3; do if theseus service test shop; then exit 1; fi; done
		podman exec shop-web /bin/busybox mv /www/aside /www/version`)

	l.on(l.Hosts[0], `cd /share; theseus service init podman; echo 'timeout: 1m' >> podman.yaml
		for version in 1.0.1 1.0.2; do cp podman.yaml $version; theseus package build $version/podman.yaml --version $version --key ~/packages.key -o $version.zip; done; cp ~/packages.key.pub .`)
	l.setUp("theseus service release shop; theseus service adopt /share/1.0.1.zip --trusted-key /share/packages.key.pub --yes")
	l.awaitHealthy("shop")
	l.theseus(0, "system upgrade "+l.shared("1.0.1.zip")+" --probation 1s --soak 0s")
	wantVersion("1.0.1")
	wantWords(t, l.theseus(7, "system upgrade "+l.shared("1.0.2.zip")+" --probation 1s --health-wait 20s"), "the health check of shop-web fails")
	wantVersion("1.0.1")
}
