//go:build thorough

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestService_Requirements(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey, p.Prepare = "", lab.WithServices })
	ctx, m := testContext(t), c.Members[0]
	const commands = "start: exit 0\nstop: exit 0\nhealthy: exit 0\nprobe-timeout: 5m\n"
	const backup = `backup: echo data > "$THESEUS_BACKUP/dump"` + "\n"
	check(t, lab.ShellService{Name: "db", Fields: commands}.Adopt(ctx, c))
	check(t, lab.ShellService{Name: "shop", Fields: commands}.Adopt(ctx, c))
	// ship upgrades shop, and expects a refusal with the given texts, or else success.
	ship := func(version, fields, options string, refusal ...string) {
		t.Helper()
		file := must[string](t)(lab.ShellService{Name: "shop", Fields: commands + fields}.Build(ctx, c, version))
		args := strings.Fields("system upgrade " + file + " --probation 0s --soak 0s " + options)
		_, err := c.CLI(ctx, m, args...)
		if (err != nil) != (len(refusal) > 0) {
			t.Fatalf("%s: got %v, want %q", fields, err, refusal)
		}
		for _, text := range refusal {
			if !strings.Contains(err.Error(), text) {
				t.Errorf("%s: %q is not in %v", fields, text, err)
			}
		}
		must[string](t)(c.CLI(ctx, m, "system", "upgrade", "unstage", "shop"))
	}

	ship("1.0.1", "requires: {memory: 900TiB, disk: 900TiB, backup: 1h, companions: {db: 2.x, mq: 1.x}}", "",
		"n3: the host has too little memory", "not enough free disk space in "+m.Root()+"/usr/lib/theseus-services/shop",
		"shop: there is no backup", "n2: db runs in a version that the package does not work with", "mq runs beside")
	ship("1.0.1", "backup: echo half > $THESEUS_BACKUP/dump; false", "", "backup failed")
	ship("1.0.1", backup+"requires: {backup: 1h}", "--no-backup", "shop: there is no backup")
	ship("1.0.1", backup+"requires: {memory: 1MiB, disk: 1MiB, backup: 1h, companions: {db: 1.x}}", "")
	ship("1.0.2", backup+"requires: {backup: 1h}", "--no-backup")

	for _, h := range c.Members {
		check(t, os.RemoveAll(h.Root()+"/var/backups/theseus-services/shop"))
	}
	ship("1.0.3", "requires: {backup: 1h}", "", "shop: there is no backup")
	dir := c.Members[2].Root() + "/var/backups/theseus-services/shop"
	check(t, os.MkdirAll(dir, 0o755))
	check(t, os.WriteFile(dir+"/nightly.dump", []byte("data"), 0o600))
	ship("1.0.3", "requires: {backup: 1h}", "")
}
