package pgclient

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sys/unix"
)

// resetQuery returns the time at which the server has discarded its statistics. From version 15 on it does so only if it was not
// shut down, and stamps all of them alike, unlike a reset by hand.
const resetQuery = `select extract(epoch from stats_reset)
	from pg_catalog.pg_stat_bgwriter join pg_catalog.pg_stat_archiver using (stats_reset)
	where current_setting('server_version_num')::int >= 150000`

// LastCrash identifies the server's last recovery from a crash of any of its processes. It returns "" if it knows none.
func LastCrash(ctx context.Context, conn *pgconn.PgConn, dataDir string) string {
	results, err := conn.Exec(ctx, resetQuery).ReadAll()
	if err != nil || len(results) != 1 || len(results[0].Rows) != 1 { // the next check finds the same crash
		return ""
	}
	reset := string(results[0].Rows[0][0])
	seconds, err := strconv.ParseFloat(reset, 64)
	if err != nil || mayBeCopiedSince(dataDir, int64(seconds)-1) {
		return ""
	}
	return reset
}

// mayBeCopiedSince covers a base backup and a rewind. The first start after them is a recovery too, and then renames their label.
func mayBeCopiedSince(dataDir string, seconds int64) bool {
	var label unix.Stat_t
	if err := unix.Stat(filepath.Join(dataDir, "backup_label.old"), &label); err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	renamed, _ := label.Ctim.Unix()
	return renamed >= seconds
}
