//go:build thorough

package e2e

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// productionZooKeeper takes clients only with a certificate, has TLS between the servers, and lists them in a dynamic
// file. The fourth is an observer that is down. n3 has no AdminServer.
const productionZooKeeper = `cd /etc/zookeeper/orders; cat host.key host.pem > both.pem; chown zookeeper . both.pem
echo ${NAME#n} > /var/lib/zookeeper/myid
cat > orders.cfg <<END
tickTime=4000
initLimit=20
syncLimit=10
dataDir=/var/lib/zookeeper
dynamicConfigFile=$PWD/orders.dynamic
secureClientPortAddress=$IP
secureClientPort=12281
serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
sslQuorum=true
4lw.commands.whitelist=ruok
admin.enableServer=$([ $NAME = n3 ] && echo false || echo true)
admin.serverAddress=127.0.0.1
admin.serverPort=18080
END
for prefix in ssl ssl.quorum; do printf "$prefix.%s\n" keyStore.location=$PWD/both.pem trustStore.location=$PWD/ca.pem; done >> orders.cfg
printf '%s\n' server.{1=n1,2=n2,3=n3}:12888:13888 server.4=192.0.2.3:22888:23888:observer > orders.dynamic
sed -i "s|^ZOOCFG=.*|ZOOCFG=$PWD/orders.cfg|" /etc/zookeeper/conf/environment
echo 'JAVA_OPTS="-Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"' >> /etc/default/zookeeper
echo "CLASSPATH=\$CLASSPATH$(printf :/usr/share/java/%s.jar netty-{codec,resolver,transport-native-unix-common} servlet-api jetty9-util-ajax)" >> /etc/default/zookeeper # for TLS and the AdminServer
` + generateZooKeeperUnit + "; systemctl start zookeeper"

// generateZooKeeperUnit makes a unit of Debian's init script, since the hosts run no generators.
const generateZooKeeperUnit = `mkdir ~/units; /lib/systemd/system-generators/systemd-sysv-generator ~/units{,,}
cp ~/units/zookeeper.service /lib/systemd/system; systemctl add-wants multi-user.target zookeeper`

// zooSession speaks as much of ZooKeeper's protocol as the test needs.
type zooSession struct{ net.Conn }

// zooText is a string, or a buffer, of that protocol.
func zooText(s string) []byte { return append(zooNumbers(int32(len(s))), s...) }

func zooNumbers(numbers ...int32) []byte {
	encoded, _ := binary.Append(nil, binary.BigEndian, numbers) // they have a fixed size
	return encoded
}

func (s zooSession) exchange(parts ...[]byte) ([]byte, error) {
	s.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := s.Write(zooText(string(bytes.Join(parts, nil)))); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(s, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	answer := make([]byte, size)
	_, err := io.ReadFull(s, answer)
	return answer, err
}

// call returns the body of the answer to an operation.
func (s zooSession) call(operation int32, parts ...[]byte) ([]byte, error) {
	answer, err := s.exchange(zooNumbers(1, operation), bytes.Join(parts, nil))
	if err != nil {
		return nil, err
	} else if code := int32(binary.BigEndian.Uint32(answer[12:])); code != 0 {
		return nil, fmt.Errorf("error %d", code)
	}
	return answer[16:], nil
}

func (l productionLab) dialZooKeeper(host int) (zooSession, error) {
	h, config := l.Hosts[host%len(l.Hosts)], l.clientTLS()
	c, err := l.Dial(l.t.Context(), "tcp", h.IP+":12281")
	if err != nil {
		return zooSession{}, err
	}
	config.ServerName = h.Name
	s := zooSession{tls.Client(c, config)}
	if _, err = s.exchange(zooNumbers(0, 0, 0, 60000, 0, 0), zooText(strings.Repeat("\x00", 16))); err != nil {
		s.Close()
		return zooSession{}, err
	}
	return s, nil
}

func TestProduction_ZooKeeper(t *testing.T) {
	t.Parallel()
	const service, unit = "zookeeper", "zookeeper"
	const create, getChildren, allRights = 1, 8, 31
	l := newProductionLab(t, nil, []string{"zookeeperd", "zookeeper", "libzookeeper-java"})
	l.setUp(giveCertificates("/etc/zookeeper/orders", "zookeeper") + productionZooKeeper)
	l.register(service)
	wantSameCluster := l.wantCluster(service, `n1:\d+`)
	wantWords(t, l.on(l.Hosts[0], "theseus service test zookeeper -o table || true"), "CLIENT_URL=tls://192.0.2.1:12281 from /etc/zookeeper/orders/orders.cfg")

	var session zooSession
	traffic := startTraffic(t, func(key int) (err error) {
		time.Sleep(200 * time.Millisecond) // the hosts need the CPU
		if session.Conn == nil {
			if session, err = l.dialZooKeeper(key); err != nil {
				return err
			}
		}
		if _, err = session.call(create, zooText(fmt.Sprint("/", key)), zooText("x"), zooNumbers(1, allRights), zooText("world"), zooText("anyone"), zooNumbers(0)); err != nil {
			session.Close()
			session.Conn = nil
		}
		return err
	})
	l.restart(service, unit)
	l.patch(unit)
	wantSameCluster()
	l.setUp("echo >> /usr/share/java/zookeeper-jute.jar") // so that the package's files are others
	l.adoptRecipe(service, "", "libzookeeper-java")
	l.upgradeAdopted(unit)
	wantWords(t, strings.Join(l.onEach("ls /var/backups/theseus-services/zookeeper/* || true"), "\n"), "snapshot.", "log.")

	endTraffic(t, traffic)
	for i, h := range l.Hosts {
		l.await("the acknowledged writes on "+h.Name, func() (bool, error) {
			s, err := l.dialZooKeeper(i)
			if err != nil {
				return false, err
			}
			defer s.Close()
			names, err := s.call(getChildren, zooText("/"), []byte{0})
			lost := traffic.Lost(strings.Map(func(r rune) rune { return max(r, ' ') }, string(names))) // the lengths become spaces
			return err == nil && len(lost) == 0, fmt.Errorf("%d are lost: %v", len(lost), err)
		})
	}
	l.wantUnknownPeerCounted(l.Hosts[2], service, unit, "only 1 of 3 voters would be left", "server.3 (n3)")
}
