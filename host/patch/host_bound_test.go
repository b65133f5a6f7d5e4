package patch

import (
	"strings"
	"testing"
)

func TestListener_HostBound(t *testing.T) {
	for _, c := range []struct {
		name, ports, programs string
		want                  bool
	}{
		{"ssh.service", "2222/tcp", "sshd sshd-session", true},
		{"dropbear.service", "22/tcp", "dropbear", true},
		{initName, "2222/tcp", "systemd", true},
		{"metrics.service", "9100/tcp", "node_exporter", true},
		{"prometheus-pgbouncer-exporter.service", "9127/tcp", "python3", true},
		{"exim4.service", "25/tcp on loopback", "exim4", true},
		{"chrony.service", "123/udp,323/udp on loopback", "chronyd", true},
		{"exim4.service", "25/tcp", "exim4", false},
		{"named.service", "53/tcp,53/udp", "named", false},
		{"corosync.service", "5405/udp", "corosync", false},
		{"shop.service", "8080/tcp,8081/tcp on loopback", "", false},
		{"gitlab.service", "22/tcp,443/tcp", "sshd nginx node_exporter", false},
	} {
		if got := (listener{c.name, strings.Split(c.ports, ","), strings.Fields(c.programs)}).hostBound(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
