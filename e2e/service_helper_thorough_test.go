//go:build thorough

package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The test uses Debian's own nginx and unit, and installs Theseus from its deb.
func TestRootHelper_Debian(t *testing.T) {
	t.Parallel()
	dir := directoryOf(t, []string{"1.4.0"})
	m, err := lab.BootRoot(testContext(t), t.TempDir(), dir, debian(t, "nginx", "curl"), true)
	check(t, err)
	t.Cleanup(func() { check(t, m.Halt(context.Background())) })
	o := operator{t, m, dir}
	o.types("apt-get install -y ./theseus_1.4.0-1_amd64.deb; cp /usr/bin/theseus .")
	h := startNginx(o)
	h.adoptAndUpgrade()
	h.run("apt-mark showhold; systemctl is-enabled theseus-service-helper.socket", "nginx\n", "enabled")

	// A version that neither starts nor stops does not block the rollback.
	h.run(`printf '[Service]\nTimeoutSec=infinity\n' > /run/units/nginx.service.d/wait.conf; systemctl daemon-reload`)
	if out := h.upgradeTo("trap '' TERM; sleep 3600", "10s"); !strings.Contains(out, "the start of nginx.service did not end within 10s") {
		t.Fatal("the start did not time out")
	}
	h.run("call back", "{Failure: ")
	h.wantRunning(h.next)

	h.run("mkdir /etc/theseus/services; echo A=b > /etc/theseus/services/nginx.env; apt-get purge -y theseus; find /etc/theseus; echo end",
		"/etc/theseus\n/etc/theseus/services\n/etc/theseus/services/nginx.env\nend")
	h.reboot()
	h.run("curl -fsSI --unix-socket /run/web.sock http://web/", "nginx/"+h.next)
	h.run("./theseus service release nginx; stat -c %F /usr/sbin/nginx", "nginx stays on hold: dpkg has version "+h.old, "regular file")
}
