//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestService_KeepsBackups(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey, p.Prepare = "", lab.WithServices })
	ctx, m := testContext(t), c.Members[0]
	const commands = "start: exit 0\nstop: exit 0\nhealthy: exit 0\nprobe-timeout: 5m\n"
	const backup = `backup: echo data >"$THESEUS_BACKUP/dump"`
	check(t, lab.ShellService{Name: "shop", Fields: commands}.Adopt(ctx, c))
	ship := func(version, fields string) error {
		file := must[string](t)(lab.ShellService{Name: "shop", Fields: commands + fields + "\n"}.Build(ctx, c, version))
		_, err := c.CLI(ctx, m, "system", "upgrade", file, "--probation", "0s", "--soak", "0s")
		unstageNow(t, c)
		return err
	}
	dirOf := func(h *lab.Member) string { return h.Root() + "/var/backups/theseus-services/shop" }
	const earlier = "20200101T000000Z-1" // as release 1.7 made them
	check(t, os.MkdirAll(dirOf(m)+"/"+earlier, 0o755))

	check(t, ship("1.0.1", backup+"\nrollback: never"))
	check(t, ship("1.0.2", backup))
	if ship("1.0.3", backup+" && false") == nil {
		t.Fatal("a failed backup did not fail the upgrade")
	}
	// The first ordinary backup goes to a host that makes no other, and so must learn of the later ones.
	made := must[[]string](t)(filepath.Glob(dirOf(m) + "/2*"))
	if len(made) != 3 {
		t.Fatalf("the backups are %q", made)
	}
	name, other := filepath.Base(made[2]), dirOf(c.Members[2])
	check(t, os.MkdirAll(other, 0o755))
	for _, file := range []string{name, "." + name + ".json"} {
		check(t, os.Rename(dirOf(m)+"/"+file, other+"/"+file))
	}
	want := []string{"", "1.0.1"}
	for patch := 3; patch <= 12; patch++ {
		want = append(want, fmt.Sprint("1.0.", patch))
		check(t, ship(want[len(want)-1], backup))
	}
	check(t, lab.Until(ctx, fmt.Sprintf("the backups %q", want), func() (bool, error) {
		var s model.Service
		err := c.Get(ctx, m, "/api/v3/services/shop", &s)
		var got []string
		for _, h := range s.Members {
			for _, b := range h.Backups {
				got = append(got, b.Target)
			}
		}
		return slices.Equal(got, want), err
	}))

	check(t, c.Members[2].Signal(syscall.SIGKILL))
	prints(t, c, "service show shop", "5 bytes", "upgrade", earlier, "the backups on n3 are unknown")
}

// The backups share a small disk with theseusd's records and with the service's trees.
func TestShop_BackupFillsDisk(t *testing.T) {
	t.Parallel()
	l := bootShop(t)
	l.onEach(`systemctl stop theseusd; mount -t tmpfs -o size=900m,mode=755 disk /mnt
		for dir in /var/backups /var/lib/theseus /usr/lib/theseus-services; do
			mkdir -p $dir /mnt$dir; cp -a $dir/. /mnt$dir; mount --bind /mnt$dir $dir
		done
		systemctl start theseusd`)
	check(t, l.shop.Start(testContext(t)))
	check(t, l.shop.Adopt(testContext(t)))
	l.awaitHealthy("shop")
	const fills = `sed -i 's|^backup:.*|backup: head -c 1G /dev/zero >"$THESEUS_BACKUP/dump"|' shop.yaml
		sed -i '/expand = True/d' dist/shop/migrations/0002_cents.py`
	wantWords(t, l.theseus(7, shopUpgrade+l.build("2.0.0", "2.0.0", fills)), "No space left")
	l.wantServing("1.0.0")
	if left := strings.Join(l.onEach("ls /var/backups/theseus-services/shop"), ""); left != "" {
		t.Errorf("the failed backup %s is left", left)
	}
}
