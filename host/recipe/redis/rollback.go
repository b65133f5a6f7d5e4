package redis

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// newerDefault matches a line that 7.0 and later add when they rewrite their file, and that 6.2 refuses.
var newerDefault = lazyregexp.New(`(?m)^latency-tracking-info-percentiles 50 99 99\.9\n`)

// dropNewerDefaults removes lines that change nothing for a version that knows them.
func dropNewerDefaults(file string) error {
	text, err := os.ReadFile(file)
	if err != nil || !newerDefault.Match(text) {
		return err
	}
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	return durable.WriteBytes(file, info.Mode().Perm(), newerDefault.ReplaceAll(text, nil))
}

func sentinelBeforeRollback(_ context.Context, in *driver.Instance) error {
	c, err := sentinelKind.ownConfig(in)
	if err != nil || len(c.directives) == 0 { // the unit's file is unknown
		return err
	}
	return dropNewerDefaults(c.file)
}

func dataDir(in *driver.Instance, c *config) string {
	found := driver.Default("/var/lib/redis")
	if origin := c.get("dir").Origin; origin != "" || serverKind.starts(in.Launch) {
		found = driver.Found{Value: c.dir, Origin: cmp.Or(origin, in.Unit)}
	}
	return in.Setting("REDIS_DIR", found)
}

// beforeRollback makes a replica set files aside that the old version may not read, and sync again. It deletes
// nothing, and leaves the files of other instances in the same directory alone.
func beforeRollback(ctx context.Context, in *driver.Instance) error {
	c, err := serverKind.ownConfig(in)
	if err != nil {
		return err
	}
	if err := dropNewerDefaults(c.file); err != nil || c.primary() == noPrimary {
		return in.Using(err, serverKind.conf)
	}
	dir, suffix := dataDir(in, c), fmt.Sprintf(".%s.%d", in.Getenv("THESEUS_VERSION"), time.Now().Unix())
	unreadable := func(file string) bool { return strings.HasSuffix(file, ".rdb") && !oldVersionReads(ctx, file) }

	dump := filepath.Join(dir, cmp.Or(c.get("dbfilename").Value, "dump.rdb"))
	if _, err := os.Stat(dump); err == nil && !oldVersionReads(ctx, dump) {
		if err := durable.Rename(dump, dump+suffix); err != nil {
			return err
		}
	}
	logDir := filepath.Join(dir, cmp.Or(c.get("appenddirname").Value, "appendonlydir"))
	logs, _ := filepath.Glob(filepath.Join(logDir, cmp.Or(c.get("appendfilename").Value, "appendonly.aof")+".*"))
	if !slices.ContainsFunc(logs, unreadable) {
		return nil
	}
	if err := os.Mkdir(logDir+suffix, 0o700); err != nil {
		return err
	}
	for _, file := range slices.Backward(logs) { // the manifest first, so that Redis misses no file that it lists
		if err := durable.Rename(file, filepath.Join(logDir+suffix, filepath.Base(file))); err != nil {
			return err
		}
	}
	return nil
}

// oldVersionReads asks the distribution's checker. It reports false if there is none, or if the checker is a link
// to the adopted program, which is still the new version.
func oldVersionReads(ctx context.Context, file string) bool {
	for _, name := range []string{"redis-check-rdb", "valkey-check-rdb"} {
		if program, err := exec.LookPath(name); err == nil {
			target, _ := filepath.EvalSymlinks(program)
			return !strings.Contains(target, "/theseus-services/") && exec.CommandContext(ctx, program, file).Run() == nil
		}
	}
	return false
}
