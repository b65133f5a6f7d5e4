//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

// shopLab is the application of examples/shop. The hosts of hostLab are the members, which run the application.
type shopLab struct {
	hostLab
	shop    *lab.Shop
	writers *[]shopWriter // those of all steps so far
}

// shopWriter is a client whose items begin with its prefix.
type shopWriter struct {
	*lab.Traffic
	prefix string
}

// bootShop returns hosts that have their members and Debian's packages, and run no service yet.
func bootShop(t *testing.T) shopLab {
	t.Helper()
	needs.Root(t)
	hosts := bootRoot(t, must[string](t)(builder.ShopRoot(installContext(t))), 4)
	shop := must[*lab.Shop](t)(lab.NewShop(builder, hosts.Network))
	hosts.Network = shop.Network
	l := shopLab{hostLab: hosts.withMembers(v100), shop: shop, writers: new([]shopWriter)}
	l.on(l.Hosts[0], "cp packages.key "+lab.ShopDir)
	return l
}

// adoptedShop returns hosts that serve release 1.0.0, with some orders.
func adoptedShop(t *testing.T) shopLab {
	t.Helper()
	l := bootShop(t)
	check(t, l.shop.Start(testContext(t)))
	check(t, l.shop.AddOrders(testContext(t), 20_000))
	check(t, l.shop.Adopt(testContext(t)))
	return l
}

// step runs a subtest. Later steps build on it, so its failure ends the test.
func (l shopLab) step(name string, test func(shopLab)) {
	passed := l.t.Run(name, func(t *testing.T) {
		l := l
		l.t = t
		l.awaitHealthy("shop")
		test(l)
	})
	if !passed {
		l.t.FailNow()
	}
}

// build returns the path of a package. The script change edits the files of the release in dist.
func (l shopLab) build(release, version, change string) string {
	l.t.Helper()
	return must[string](l.t)(l.shop.Package(testContext(l.t), release, version, change))
}

// ask sends a request to the balancer.
func (l shopLab) ask(path string) string {
	l.t.Helper()
	return l.on(l.shop.Backend, "curl -fsS http://n4"+path)
}

func (l shopLab) sql(statement string) string {
	l.t.Helper()
	return must[string](l.t)(l.shop.SQL(testContext(l.t), statement))
}

// schema describes the tables, with their columns, indexes and owners, and the migrations that Django has applied.
func (l shopLab) schema() string {
	l.t.Helper()
	tables := l.on(l.shop.Backend, `cd /; runuser -u postgres -- pg_dump --schema-only shop | grep -v '^\\'`)
	return tables + l.sql("SELECT name FROM django_migrations ORDER BY id")
}

func (l shopLab) wantSchema(want string) {
	l.t.Helper()
	if got := l.schema(); got != want {
		l.t.Errorf("the schema is:\n%s\nwant:\n%s", got, want)
	}
}

// wantServing checks that every instance is healthy, and runs a version.
func (l shopLab) wantServing(version string) {
	l.t.Helper()
	for i, got := range l.onEach("curl -fsS http://127.0.0.1:8000/health http://127.0.0.1:8000/version") {
		if got != "ok\n"+version {
			l.t.Errorf("%s answers %q, want ok and %s", l.Hosts[i].Name, got, version)
		}
	}
}

// underWriters calls do while three clients place orders through the balancer, and returns how many requests failed.
// Each client has orders acknowledged before and after do.
func (l shopLab) underWriters(do func()) (failed int) {
	l.t.Helper()
	var acknowledged [3]atomic.Int64
	awaitOrders := func() {
		for i := range acknowledged {
			enough := acknowledged[i].Load() + 10
			l.await("acknowledged orders", func() (bool, error) { return acknowledged[i].Load() >= enough, nil })
		}
	}
	l.await("the balancer to find an instance", func() (bool, error) {
		err := l.shop.Order(l.shop.Backend.IP, "tea")
		return err == nil, err
	})
	earlier := len(*l.writers)
	for i := range acknowledged {
		prefix := fmt.Sprintf("client%d-", earlier+i)
		traffic := lab.StartTraffic(testContext(l.t), func(key int) error {
			err := l.shop.Order(l.shop.Backend.IP, fmt.Sprint(prefix, key))
			if err == nil {
				acknowledged[i].Add(1)
			}
			return err
		})
		defer traffic.Stop()
		*l.writers = append(*l.writers, shopWriter{traffic, prefix})
	}
	awaitOrders()
	do()
	awaitOrders()
	for _, w := range (*l.writers)[earlier:] {
		endTraffic(l.t, w.Traffic)
		failed += w.Failed
	}
	return failed
}

// wantOrders checks that the balancer lists every order that was acknowledged in any step.
func (l shopLab) wantOrders() {
	l.t.Helper()
	orders := strings.Fields(l.ask("/orders"))
	for _, w := range *l.writers {
		var keys []string
		for _, word := range orders {
			if key, own := strings.CutPrefix(word, w.prefix); own {
				keys = append(keys, key)
			}
		}
		if lost := w.Lost(strings.Join(keys, " ")); len(lost) > 0 {
			l.t.Errorf("%d acknowledged orders are lost, such as %s%s", len(lost), w.prefix, lost[0])
		}
	}
}
