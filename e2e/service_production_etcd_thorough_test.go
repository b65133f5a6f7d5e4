//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// productionEtcd has its own unit, ports and configuration file. It takes clients only with a certificate.
const productionEtcd = `systemctl mask etcd
cat > /etc/etcd/orders.yaml <<END
name: orders-$NAME
data-dir: /var/lib/etcd/orders
listen-client-urls: https://$IP:12379
advertise-client-urls: https://$NAME:12379
listen-peer-urls: https://$IP:12380
initial-advertise-peer-urls: https://$NAME:12380
initial-cluster: orders-n1=https://n1:12380,orders-n2=https://n2:12380,orders-n3=https://n3:12380
election-timeout: 5000
client-transport-security: &tls {cert-file: /etc/etcd/host.pem, key-file: /etc/etcd/host.key, trusted-ca-file: /etc/etcd/ca.pem, client-cert-auth: true}
peer-transport-security: *tls
END
printf '%s\n' '[Service]' Type=notify User=etcd 'ExecStart=/usr/bin/etcd --config-file /etc/etcd/orders.yaml' '[Install]' WantedBy=multi-user.target > /etc/systemd/system/orders-store.service
systemctl daemon-reload; systemctl enable orders-store; systemctl start --no-block orders-store`

const productionEtcdctl = "etcdctl --endpoints https://$(cat /etc/hostname):12379 --cacert /share/pki/ca.pem --cert /share/pki/client.pem --key /share/pki/client.key --command-timeout 1m "

func TestProduction_Etcd(t *testing.T) {
	t.Parallel()
	const service, unit = "orders-store", "orders-store"
	l := newProductionLab(t, []string{"etcd-client"}, []string{"etcd-server"})
	l.setUp(giveCertificates("/etc/etcd", "etcd") + productionEtcd)
	l.awaitAll(productionEtcdctl + "endpoint health")
	l.on(l.Hosts[0], strings.ReplaceAll("E user add root:S3cret-root; E user grant-role root root; E user add client --no-password; E user grant-role client root; E auth enable", "E ", productionEtcdctl))

	l.wantRegisterAsks("set ETCDCTL_USER and ETCDCTL_PASSWORD", "/etc/theseus/services/orders-store.env")
	wantWords(t, l.on(l.Hosts[0], "! theseus service test orders-store"), "check of orders-store")
	l.writeEnv(service, "ETCDCTL_USER=root", "ETCDCTL_PASSWORD=S3cret-root")
	l.register(service)
	wantSameCluster := l.wantCluster(service, `[0-9a-f]{8,16}`)
	out := l.on(l.Hosts[0], "theseus service test orders-store -o table")
	t.Log(out)
	wantWords(t, out, "as the user etcd", "URL=https://192.0.2.1:12379 from /etc/etcd/orders.yaml", "ETCDCTL_PASSWORD from /etc/theseus/services/orders-store.env")

	traffic := startTraffic(t, func(key int) error {
		_, err := lab.Output(testContext(t), l.shared("pki"), os.Environ(), l.Enter()[0], append(l.Enter()[1:], "etcdctl", "--endpoints", "https://"+l.Addresses("12379")[key%3],
			"--cacert", "ca.pem", "--cert", "client.pem", "--key", "client.key", "put", fmt.Sprint(key), "x")...)
		return err
	})
	l.restart(service, unit)
	l.patch(unit)
	wantSameCluster()
	l.wantWrites(traffic, productionEtcdctl+"get --prefix --keys-only ''")

	hosts := l.awaitHosts(func(all []model.Host) bool {
		return slices.ContainsFunc(all, func(h model.Host) bool { return slices.Contains(h.Leads, service) })
	})
	follower := hosts[slices.IndexFunc(hosts, func(h model.Host) bool { return !slices.Contains(h.Leads, service) })]
	l.wantUnknownPeerCounted(l.host(follower.Name), service, unit, "only 1 of 3 voters would be left")
}
