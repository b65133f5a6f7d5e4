//go:build thorough

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// These tests follow "Restoring a service" in recovery.md. The value "old" is written before the backup, and "new" after it.

// upgradeWithBackup adopts and upgrades a service, and copies the upgrade's backup to /share/backup. program is a file of its package.
func (l productionLab) upgradeWithBackup(service, unit, program string, debs ...string) {
	l.t.Helper()
	l.setUp("cp " + program + " other; echo >> other; mv other " + program + "; systemctl restart " + unit) // Debian may offer only one build
	l.awaitAll("theseus service register --yes")
	l.setUp("rm /etc/theseus/services/*.yaml")
	l.adoptRecipe(service, "", debs...)
	l.upgradeAdopted(unit)
	l.setUp("shopt -s nullglob; for dir in /var/backups/theseus-services/" + service + "/*; do cp -r $dir /share/backup; done")
	l.theseus(0, "system upgrade unstage")
}

// restoreCommands returns the manual's indented block that begins with these words.
func restoreCommands(t *testing.T, first string) string {
	t.Helper()
	page := must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs/recovery.md")))
	return string(regexp.MustCompile(`(?s)` + regexp.QuoteMeta(first) + `.*?\n\n`).Find(page))
}

func TestRestore_Galera(t *testing.T) {
	t.Parallel()
	l := newProductionLab(t, []string{"mariadb-server"}, nil)
	first := l.Hosts[0]
	l.setUp(giveCertificates("/etc/mysql/pki", "mysql") + productionGalera)
	l.on(first, "galera_new_cluster; mariadb -e 'CREATE USER old'")
	for _, h := range l.others(first) {
		l.on(h, "systemctl start mariadb")
	}
	l.on(first, "THESEUS_BACKUP=/share SOCKET=/run/mysqld/orders.sock theseus recipe galera backup; mariadb -e 'DROP USER old'")
	l.awaitAll("! mariadb -e 'SHOW GRANTS FOR old'")

	l.setUp("cd /share\n" + restoreCommands(t, "{ echo 'SET wsrep_on"))

	l.on(first, "mariadb -e 'CREATE USER new'")
	l.awaitAll("mariadb -e 'SHOW GRANTS FOR old; SHOW GRANTS FOR new'")
}

func TestRestore_Etcd(t *testing.T) {
	t.Parallel()
	l := newProductionLab(t, []string{"etcd-server", "etcd-client"}, nil)
	l.setUp(l.EtcdSettings(5*time.Second) + "systemctl daemon-reload; systemctl start etcd")
	l.awaitAll("etcdctl put key old")
	l.upgradeWithBackup("etcd", "etcd", "/usr/bin/etcd", "etcd-server", "etcd-client")
	l.awaitAll("etcdctl put key new")

	steps := restoreCommands(t, "etcdutl snapshot restore")
	forHost := strings.NewReplacer("etcdutl", lab.OnDebian("etcdctl", "etcdutl"), "name n1", "name $NAME", " http://n1", " http://$NAME")
	l.setUp("theseus service release etcd; systemctl stop etcd; mv /var/lib/etcd/default aside")
	l.setUp("cd /share/backup\n" + forHost.Replace(steps) + "systemctl start etcd")

	l.awaitAll("etcdctl get key | grep -x old")
	l.awaitAll("theseus service adopt /share/build/service.zip --trusted-key /share/build/packages.key.pub --yes")
	l.awaitHealthy("etcd")
}

func TestRestore_Redis(t *testing.T) {
	t.Parallel()
	l := newProductionLab(t, []string{"redis-server", "redis-sentinel"}, nil)
	l.setUp(`cd /etc/redis; sed -i '/^sentinel monitor/s/127.0.0.1/192.0.2.1/' sentinel.conf
		printf '%s\n' 'bind 0.0.0.0' 'protected-mode no' | tee -a redis.conf >> sentinel.conf
		sed -i 's/^appendonly no/appendonly yes/' redis.conf; [ $NAME = n1 ] || echo 'replicaof 192.0.2.1 6379' >> redis.conf
		systemctl daemon-reload; systemctl start redis-server redis-sentinel`)
	l.awaitAll("redis-cli set key old; redis-cli get key | grep -x old; redis-cli -p 26379 info | grep slaves=2,sentinels=3")
	l.upgradeWithBackup("redis", "redis-server", "/usr/bin/redis-check-rdb", "redis-tools")
	l.awaitAll("redis-cli set key new; redis-cli get key | grep -x new")

	l.setUp("systemctl stop redis-sentinel; redis-cli role > role")
	l.setUp("systemctl stop redis-server; mkdir aside; mv /var/lib/redis/* aside")
	l.setUp(`grep -qx master role || exit 0
		install -o redis /share/backup/dump.rdb /var/lib/redis
		sed -i 's/^appendonly yes/appendonly no/' /etc/redis/redis.conf; systemctl start redis-server
		redis-cli config set appendonly yes; sed -i 's/^appendonly no/appendonly yes/' /etc/redis/redis.conf`)
	l.setUp("systemctl start redis-server")
	l.setUp("systemctl start redis-sentinel")

	l.awaitAll("redis-cli get key | grep -x old")
	l.awaitHealthy("redis")
}

func TestRestore_ZooKeeper(t *testing.T) {
	t.Parallel()
	const client = "JVMFLAGS=-XX:TieredStopAtLevel=1 /usr/share/zookeeper/bin/zkCli.sh "
	l := newProductionLab(t, []string{"zookeeperd"}, nil)
	l.setUp(`echo ${NAME#n} > /var/lib/zookeeper/myid; sed -i 's|^dataDir=.*|dataDir=/var/lib/zookeeper|' /etc/zookeeper/conf/zoo.cfg
		printf '%s\n' server.{1=n1,2=n2,3=n3}:2888:3888 admin.enableServer=false >> /etc/zookeeper/conf/zoo.cfg
		echo 'JAVA_OPTS="-Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"' >> /etc/default/zookeeper
		` + generateZooKeeperUnit + "; systemctl start zookeeper")
	l.awaitOn(l.Hosts[0], client+"create /key old || "+client+"get /key")
	l.upgradeWithBackup("zookeeper", "zookeeper", "$(realpath /usr/share/java/zookeeper-jute.jar)", "libzookeeper-java")
	l.awaitOn(l.Hosts[0], client+"set /key new")

	l.setUp("systemctl stop zookeeper; mv /var/lib/zookeeper/version-2 aside")
	l.setUp(`cd /var/lib/zookeeper; mkdir version-2; cp /share/backup/{snapshot,log}.* version-2; chown -R zookeeper: version-2
		systemctl start zookeeper`)

	l.awaitAll(client + "get /key | grep -x old")
	l.awaitHealthy("zookeeper")
}

func TestRestore_RabbitMQ(t *testing.T) {
	t.Parallel()
	l := installOn(bootHosts(t, v100, 1), []string{"rabbitmq-server"}, nil)
	l.setUp(startRabbitMQ + `; rabbitmqctl add_vhost old; install -d -o rabbitmq /backup; cd /backup
		runuser -u rabbitmq -- env THESEUS_BACKUP=/backup theseus recipe rabbitmq backup; rabbitmqctl delete_vhost old`)

	l.setUp("cd /backup; rabbitmqctl import_definitions < definitions.json")

	l.awaitAll("rabbitmqctl list_vhosts | grep -x old")
}
