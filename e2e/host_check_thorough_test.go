//go:build thorough

package e2e

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// hostFiles lists the files of a host, except for logs and the services' data.
const hostFiles = `find / -xdev \( -path /var/log -o -path /var/lib/etcd -o -path /var/lib/redis -o -path /etc/redis \
	-o -path /var/lib/postgresql -o -path /var/lib/theseus \) -prune -o -type d -print -o -printf '%p %C@\n' | sort`

// The hosts have only the CLI. The primary of Redis is on the second one.
func TestHostCheck_WithoutDaemon(t *testing.T) {
	t.Parallel()
	l, ctx := bootEmptyHosts(t, 3), testContext(t)
	check(t, lab.CopyFile(binaries(t, v100)+"/theseus", l.shared("theseus")))
	options := lab.StackOptions{Election: 5 * time.Second, DownAfter: 5 * time.Minute}
	must[*lab.Stack](t)(l.InstallStack(ctx, must[string](t)(builder.HostRoot(ctx)), options))
	l.onEach("install /share/theseus /usr/local/bin; apt-get update -qq; touch /var/lib/dpkg/status") // that outdates apt's cache
	replica := l.Hosts[0]

	l.on(replica, hostFiles+" > /run/files")
	l.awaitOn(replica, "theseus host check")
	wantWords(t, l.hostCheck(replica, 0), "redis-sentinel", "etcd", "nginx has no safe-to-stop", "could be undone", "Nothing is reserved")
	wantWords(t, l.on(replica, "theseus host check -o json"), `"MayGo": true`, `"needs-reboot"`)
	l.on(replica, hostFiles+" | diff /run/files -")

	wantWords(t, l.hostCheck(l.Hosts[1], 6), "redis leads here")
	l.on(l.Hosts[2], "systemctl stop etcd redis-server redis-sentinel")
	wantWords(t, l.hostCheck(replica, 6), "etcd cannot spare this host", "redis-sentinel cannot spare this host")
}
