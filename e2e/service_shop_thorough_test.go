//go:build thorough

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// These scripts spoil release 2.0.0, which renames a column and adds a table.
const (
	shopExits = `echo 'raise SystemExit("this build cannot start")' >> dist/shop/wsgi.py`

	// The rename is committed before this migration deletes the orders and fails.
	shopFailsHalfway = `cat > dist/shop/migrations/0004_fails.py <<'END'
from django.db import migrations

class Migration(migrations.Migration):
    atomic = False
    dependencies = [("shop", "0003_product")]
    operations = [migrations.RunSQL("DELETE FROM shop_order"), migrations.RunSQL("SELECT 1 / 0")]
END`

	// This build fails every request once /share/broken exists.
	shopFailsLater = `cat >> dist/shop/wsgi.py <<'END'
working = application

def application(environ, start_response):
    assert not os.path.exists("/share/broken")
    return working(environ, start_response)
END`
)

const shopUpgrade = "system upgrade --probation 1s "

func TestShop_UnderWriters(t *testing.T) {
	t.Parallel()
	l := adoptedShop(t)
	l.step("expand", shopLab.expands)
	l.step("backfill", shopLab.backfills)
	l.step("the build exits", shopLab.waitsForConsent)
	l.step("the migration fails halfway", func(l shopLab) { l.returnsByItself(shopFailsHalfway, "division by zero") })
	l.step("offline", shopLab.renames)
	l.step("the build answers and then fails", shopLab.callsPerson)
}

// One upgrade skips two releases, so all three migrations have work to do.
func TestShop_AllPhases(t *testing.T) {
	t.Parallel()
	l := adoptedShop(t)
	l.step("a wrong password stops nothing", func(l shopLab) {
		file := l.build("2.0.0", "2.0.0", "")
		l.onEach("echo PGPASSWORD=outdated >> /etc/shop.env")
		failed := l.underWriters(func() {
			wantWords(l.t, l.failsChecks(shopUpgrade+file), "password authentication failed")
		})
		if failed > 0 {
			l.t.Errorf("%d requests failed", failed)
		}
		l.onEach("cp " + lab.ShopDir + "/shop.env /etc")
		l.theseus(0, "system upgrade unstage")
	})
	l.step("the undo keeps the writes since expand", func(l shopLab) {
		file := l.build("2.0.0", "2.0.0", shopFailsHalfway)
		l.underWriters(func() { l.theseus(7, shopUpgrade+file) })
		l.wantServing("1.0.0")
		l.wantOrders()
		l.theseus(0, "system upgrade unstage")
	})
	l.step("forward", func(l shopLab) {
		file := l.build("2.0.0", "2.0.0", "")
		l.underWriters(func() { l.theseus(0, shopUpgrade+file+" --soak 0") })
		l.wantServing("2.0.0")
		l.wantOrders()
		l.wantCount("shop_order WHERE cents IS DISTINCT FROM 250", "0")
	})
}

// failsChecks runs an upgrade whose checks fail, and returns the output. The start is refused if they answer within
// its limit. On a busy machine they do not, and the run fails before it changes a host.
func (l hostLab) failsChecks(upgrade string) string {
	cmd := l.CLI(testContext(l.t), l.Hosts[0], l.password, strings.Fields(upgrade+" -o table")...)
	out, err := cmd.CombinedOutput()
	want := 6
	if strings.Contains(string(out), "started by admin") {
		want = 1
		harmless := regexp.MustCompile(`nothing\s+was\s+changed|has\s+stopped\s+nothing`)
		if !harmless.Match(out) {
			l.t.Errorf("the run does not say that it has left the hosts alone:\n%s", out)
		}
	}
	if cmd.ProcessState.ExitCode() != want {
		l.t.Fatalf("the command ended with %v, want the exit code %d:\n%s", err, want, out)
	}
	return string(out)
}

// rolls ships a release, and checks that no client notices it.
func (l shopLab) rolls(release string, ship func(file string)) {
	file := l.build(release, release, "")
	if failed := l.underWriters(func() { ship(file) }); failed > 0 {
		l.t.Errorf("%d requests failed", failed)
	}
	l.wantServing(release)
	l.wantOrders()
}

func (l shopLab) wantCount(rows, want string) {
	l.t.Helper()
	if got := l.sql("SELECT count(*) FROM " + rows); got != want {
		l.t.Errorf("%s has %s rows, want %s", rows, got, want)
	}
}

func (l shopLab) expands() {
	l.rolls("1.1.0", func(file string) { l.theseus(0, shopUpgrade+file+" --soak 0") })
	l.wantCount("shop_order WHERE cents = 250 AND id = (SELECT max(id) FROM shop_order)", "1")
}

func (l shopLab) backfills() {
	l.rolls("1.2.0", func(file string) {
		l.theseus(0, shopUpgrade+file+" --mode background")
		l.theseus(0, "system upgrade progress --follow")
		l.theseus(0, "system upgrade complete")
	})
	l.wantCount("shop_order WHERE cents IS DISTINCT FROM 250", "0")
}

// returnsByItself ships a spoiled release, which must end on the old version and the old schema.
func (l shopLab) returnsByItself(spoil, cause string) {
	file := l.build("2.0.0", "2.0.0", spoil)
	before := l.schema()
	l.underWriters(func() { wantWords(l.t, l.theseus(7, shopUpgrade+file), cause) })
	l.wantServing("1.2.0")
	l.wantSchema(before)
	l.wantOrders()
	l.theseus(0, "system upgrade unstage")
}

// waitsForConsent ships a build that exits. It was started, so only a person may restore the backup.
func (l shopLab) waitsForConsent() {
	file := l.build("2.0.0", "2.0.0", shopExits)
	before := l.schema()
	l.underWriters(func() {
		out := l.theseus(8, shopUpgrade+file)
		wantWords(l.t, out, "this build cannot start")
		wantRollbackOffer(l.t, out, "writes")
		l.theseus(0, "system upgrade rollback --ignore writes")
	})
	l.wantServing("1.2.0")
	l.wantSchema(before)
	l.wantOrders()
	l.theseus(0, "system upgrade unstage")
}

// renames ships the offline release. An operator then rolls it back, which returns to the data of the backup.
func (l shopLab) renames() {
	file := l.build("2.0.0", "2.0.0", "")
	schema := l.schema()
	l.underWriters(func() { l.theseus(0, shopUpgrade+file+" --hold") })
	l.wantServing("2.0.0")
	l.wantOrders()

	const late = "shop_order WHERE product = 'late'"
	for range 1000 {
		check(l.t, l.shop.Order(l.shop.Backend.IP, "late"))
	}
	all := l.sql("SELECT count(*) FROM shop_order")
	refusal := l.theseus(6, "system upgrade rollback")
	wantWords(l.t, refusal, "may drop all writes since")
	wantRollbackOffer(l.t, refusal, "writes")
	l.wantCount(late, "1000")

	*l.writers = (*l.writers)[:len(*l.writers)-3] // the rollback drops their later orders
	out := l.theseus(0, "system upgrade rollback --ignore writes")
	l.awaitServing("1.2.0")
	l.wantSchema(schema)
	l.wantOrders()

	saved := l.awaitRun(func(s lab.Status) bool { return len(s.RollbackCopies) == 1 }).RollbackCopies[0]
	wantWords(l.t, out, saved.Path)
	l.on(l.host(saved.Member), "install -m 644 "+saved.Path+"/shop.dump "+lab.SharedDir+"/copy")
	counts := l.on(l.shop.Backend, `cd /; sudo="runuser -u postgres --"; $sudo createdb copy; $sudo pg_restore -d copy `+
		lab.SharedDir+`/copy; $sudo psql -At copy -c "SELECT count(*) FROM `+late+`" -c "SELECT count(*) FROM shop_order"`)
	if counts != "1000\n"+all {
		l.t.Errorf("the copy has these late and all orders: %q, want 1000 and %s", counts, all)
	}
	l.theseus(0, "system upgrade unstage")
}

// awaitServing waits until every instance and the balancer answer with a version.
func (l shopLab) awaitServing(version string) {
	l.t.Helper()
	script := "for host in 127.0.0.1:8000 n4; do curl -fsS http://$host/version | grep -xF " + version + "; done"
	productionLab{hostLab: l.hostLab}.awaitAll(script)
}

// callsPerson lets the new version take orders before it fails, so a restore would lose them.
func (l shopLab) callsPerson() {
	bad := l.build("2.0.0", "2.0.1", shopFailsLater)
	corrected := l.build("2.0.0", "2.0.2", "")
	l.underWriters(func() {
		wait := l.begin(l.Hosts[0], "system", "upgrade", bad, "--probation", "1h", "-o", "table")
		l.awaitServing("2.0.1")
		check(l.t, l.shop.Order(l.shop.Backend.IP, "after-the-rename"))
		l.on(l.shop.Backend, "touch "+lab.SharedDir+"/broken")
		wantWords(l.t, wait(8), "/var/backups/theseus-services/shop/")
		wantWords(l.t, l.theseus(0, "system upgrade why"), "--ignore data")
		l.wantCount("shop_order WHERE product = 'after-the-rename'", "1")

		l.theseus(0, "system upgrade unstage")
		l.theseus(0, shopUpgrade+corrected+" --soak 0 --ignore migrations")
	})
	l.wantServing("2.0.2")
	l.wantOrders()
	wantWords(l.t, l.ask("/orders"), "after-the-rename")
}

// The hosts share the example's directory, so the test copies nothing between them.
func TestWalk_Shop(t *testing.T) {
	t.Parallel()
	l := bootShop(t)
	l.walkIn(l.shop.Backend, lab.ShopDir, shopWalk, "1")
	l.walkIn(l.Hosts[0], lab.ShopDir, shopWalk, "2")
	for _, h := range l.Hosts {
		l.walkIn(h, lab.ShopDir, shopWalk, "3")
	}
	for _, step := range []string{"4", "5", "6", "7"} {
		l.walkIn(l.Hosts[0], lab.ShopDir, shopWalk, step)
	}
	l.wantServing("2.0.0")
	l.wantCount("shop_order WHERE cents IS NULL", "0")
}

// Users copy the script restore, so its promises are tested apart from Theseus.
func TestShop_Restore(t *testing.T) {
	t.Parallel()
	l := bootShop(t)
	check(t, l.shop.Start(testContext(t)))
	check(t, l.shop.AddOrders(testContext(t), 50_000))
	run := func(script string) { l.on(l.Hosts[0], asShop+script) }
	run("pg_dump --format custom --file whole.dump; head --bytes -1000 whole.dump > cut.dump")
	old := l.schema()
	run("./checkout 2.0.0; python3 -B dist/manage migrate")
	l.sql("DELETE FROM shop_order WHERE id > 10; CREATE SCHEMA added; CREATE TABLE added.notes ()")
	migrated := l.schema()

	for _, damaged := range []string{"cut.dump", "missing.dump", "/dev/null"} {
		run("if dist/restore " + damaged + "; then exit 1; fi")
		l.wantSchema(migrated)
		l.wantCount("shop_order", "10")
	}
	for range 2 {
		run("dist/restore whole.dump")
		l.wantSchema(old)
		l.wantCount("shop_order", "50000")
	}
	l.wantServing("1.0.0")
	check(t, l.shop.Order(l.Hosts[0].IP+":8000", "tea"))
}
