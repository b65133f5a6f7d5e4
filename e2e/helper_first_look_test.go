package e2e

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// hostCheck returns the table of `theseus host check`, which must exit with code.
func (l hostLab) hostCheck(h *lab.Host, code int) string {
	l.t.Helper()
	out := l.on(h, fmt.Sprintf("code=0; { time theseus host check -o table; } 2>&1 || code=$?; test $code = %d", code))
	l.t.Log("\n" + out)
	return unwrapped(out)
}

func checkFirstLook(t *testing.T, l hostLab) {
	h := l.Hosts[0]
	l.awaitOn(h, "grep -q :08AE /proc/net/tcp")
	l.on(h, "chmod -x /usr/bin/door")
	wantWords(t, l.hostCheck(h, 6), "kv", "have no recipe: door.service", "/bin/door is not executable", "do not reboot")
	l.on(h, "chmod +x /usr/bin/door; systemctl restart door")
}
