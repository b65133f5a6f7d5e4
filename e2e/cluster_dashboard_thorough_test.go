//go:build thorough

package e2e

import (
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

func TestDashboard_FailedBuild(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, nil), newBrowser(t)
	p := dashboard(t, b, c.Members[0], browser.Phone, "admin", adminPassword(t, c))
	check(t, p.Click("Upgrade"))
	check(t, p.Choose(archive(t, lab.Build{Version: "1.1.0", Fault: "panic"})))
	check(t, p.Await("Nothing blocks the start."))
	check(t, p.Click("Start the upgrade to 1.1.0"))
	check(t, p.Click("Start the upgrade to 1.1.0"))
	check(t, p.Await("and was reverted there"))
	check(t, p.Click("Now"))
	check(t, p.Await("theseusd died 3 times in this attempt"))
	shows(t, p, "panic: this build was made with FAULT=panic", "theseus logs")
	check(t, p.Await("reverted"))
	checkAccessible(t, p)
	check(t, p.Click("Unstage 1.1.0"))
	check(t, p.Click("Unstage 1.1.0"))
	check(t, p.Await("All 3 members run 1.0.0"))
	checkPagePolicy(t, p)
}

func TestDashboard_Accessibility(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, nil), newBrowser(t)
	upgraded(t, c, v110, quick)
	for _, on := range []browser.Screen{browser.Desk, {Width: browser.Phone.Width, Height: browser.Phone.Height, Dark: true}} {
		p := dashboard(t, b, c.Members[0], on, "admin", adminPassword(t, c))
		for view, shows := range map[string]string{"Now": "The last upgrade was", "Upgrade": "Drop a package here", "Hosts": "not enabled", "Services": "No host has adopted", "History": "Signed receipt", "Jobs": "Run a job",
			"Backups": "auto-", "Audit": "admin", "Members": "Make leader", "Users": "Set password", "API": "/api/v3/info"} {
			check(t, p.Visit(view))
			check(t, p.Await(shows))
			t.Log(view, on)
			checkAccessible(t, p)
		}
		checkPagePolicy(t, p)
	}
}

// front returns an address that forwards each connection to the first reachable member.
func front(t *testing.T, c *lab.Cluster) (address string) {
	t.Helper()
	l := must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer from.Close()
				for _, m := range c.Members {
					to, err := net.Dial("tcp", m.API)
					if err != nil {
						continue
					}
					defer to.Close()
					go func() {
						io.Copy(to, from)
						to.Close()
					}()
					io.Copy(from, to)
					return
				}
			}()
		}
	}()
	return l.Addr().String()
}

func TestDashboard_Failover(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, nil), newBrowser(t)
	one := &lab.Member{Name: "n1", API: front(t, c)}
	p := dashboard(t, b, one, browser.Desk, "admin", adminPassword(t, c))
	check(t, c.Members[0].Signal(syscall.SIGTERM))
	check(t, p.Await("live, through n2 (before: n1)"))
	check(t, p.Await("n1 does not answer"))
	checkPagePolicy(t, p)
}

func TestDashboard_UnreachableMember(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, nil), newBrowser(t)
	m := c.Members[2]
	p := dashboard(t, b, m, browser.Desk, "admin", adminPassword(t, c))
	check(t, m.Signal(syscall.SIGTERM))
	check(t, p.Await("n3 does not answer"))
	checkAccessible(t, p)
	check(t, m.Start())
	check(t, p.Await("live, through n3"))
	checkPagePolicy(t, p)
}
