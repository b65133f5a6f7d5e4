package service

import (
	"cmp"
	"io"
	"slices"
	"time"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// backupsTable lists the backups of all hosts, oldest first, and the hosts whose backups are unknown.
func backupsTable(w io.Writer, s model.Service) {
	type stored struct {
		model.StoredBackup
		host string
	}
	var all []stored
	for _, m := range s.Members {
		for _, b := range m.Backups {
			all = append(all, stored{b, m.Name})
		}
	}
	slices.SortStableFunc(all, func(a, b stored) int { return a.Time.Compare(b.Time) })
	if len(all) > 0 {
		table.Row(w)
		table.Head(w, "HOST", "TIME", "SIZE", "REASON", "VERSION", "BACKUP")
	}
	for _, b := range all {
		size, reason := table.Size(b.Size), string(b.Reason)
		if b.Reason == "" {
			size, reason = "unknown", "unknown"
		}
		if b.Partial {
			reason = "partial"
		}
		table.Row(w, b.host, b.Time.UTC().Format(time.RFC3339), size, reason, cmp.Or(b.Version, "unknown"), b.Path)
	}
	for _, m := range s.Members {
		if m.BackupsUnknown != "" {
			table.Row(w, "note: the backups on "+m.Name+" are unknown: "+m.BackupsUnknown)
		}
	}
}
