package outage

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file decides which hosts run the backup command: before the migrations, and for the copy before an undo.

// sharing returns the instances of an outage that have the service and the cluster of one.
func sharing(all []model.OutageInstance, in model.OutageInstance) (peers []model.OutageInstance) {
	for _, other := range all {
		if other.Service == in.Service && other.Cluster == in.Cluster {
			peers = append(peers, other)
		}
	}
	return peers
}

func hasBackup(in model.OutageInstance) bool { return in.Backup != "" }

func canBackUp(a model.Archive, service string) bool {
	b := a.Build(service)
	return b != nil && slices.Contains(b.Commands, string(manifest.Backup))
}

// lacksBackup returns a test for the instances whose cluster has yet to get its backup. Once a migration has begun, the
// first backup is kept: a later one would have half-converted data.
func lacksBackup(up *model.Upgrade, members map[string]model.Member) func(model.OutageInstance) bool {
	o := up.Outage
	return func(in model.OutageInstance) bool {
		begun := slices.ContainsFunc(o.Begun, func(c model.Conversion) bool { return c.Cluster == in.Cluster })
		saved := slices.ContainsFunc(sharing(present(o.Instances, members), in), hasBackup)
		switch {
		case !in.Converts, up.Options.Backup == model.BackupNone:
			return false
		case begun && !o.Outdated:
			return false
		case saved && o.Observed, saved && o.Converted():
			return false
		}
		return canBackUp(up.Archive, in.Service)
	}
}

// LacksBackup reports whether a cluster has lost its backup before its first migration, with the removal of a host.
func LacksBackup(up *model.Upgrade, members map[string]model.Member) bool {
	return slices.ContainsFunc(present(up.Outage.Instances, members), lacksBackup(up, members))
}

// lacksCopy returns a test for the instances that may make the copy of their cluster. The backup's host is preferred,
// because the undo runs there.
func lacksCopy(up *model.Upgrade, members map[string]model.Member) func(model.OutageInstance) bool {
	o := up.Outage
	return func(in model.OutageInstance) bool {
		peers := sharing(present(o.Instances, members), in)
		switch {
		case slices.ContainsFunc(peers, func(peer model.OutageInstance) bool { return peer.Copied }):
			return false
		case slices.ContainsFunc(peers, hasBackup) && !hasBackup(in), in.Elsewhere:
			return false
		}
		return canBackUp(up.Archive, in.Service) && mayBeUndone(up, in)
	}
}

// mayBeUndone reports whether an undo may change the data of an instance. The names of clusters compare only within
// one service.
func mayBeUndone(up *model.Upgrade, in model.OutageInstance) bool {
	return slices.ContainsFunc(up.Outage.Begun, func(c model.Conversion) bool {
		m := up.Archive.Migration(c.Name)
		return c.Cluster == in.Cluster || m == nil || m.Service != in.Service
	})
}

// backedUp reports whether the data of every migration that has begun is in a backup.
func backedUp(up *model.Upgrade, members map[string]model.Member) bool {
	for _, c := range up.Outage.Begun {
		m := up.Archive.Migration(c.Name)
		if m == nil || undoTarget(up.Outage, members, *m, c.Cluster).Backup == "" {
			return false
		}
	}
	return true
}

// whyNoCopy returns why the data of a migration that has begun cannot be copied, or "".
func whyNoCopy(up *model.Upgrade) string {
	if slices.ContainsFunc(up.Outage.Instances, func(in model.OutageInstance) bool { return in.Elsewhere }) {
		return "the backup command does not write to $THESEUS_BACKUP, so a copy might overwrite the backup"
	}
	for _, c := range up.Outage.Begun {
		if m := up.Archive.Migration(c.Name); m == nil || !canBackUp(up.Archive, m.Service) {
			return "the package has no backup command"
		}
	}
	return ""
}

func doubtful(o *model.Outage) bool {
	return slices.ContainsFunc(o.Instances, func(in model.OutageInstance) bool { return in.Doubtful })
}

// DropBackups takes the backups of an outage off its record. The files stay on their hosts.
func DropBackups(o *model.Outage) {
	for i := range o.Instances {
		in := &o.Instances[i]
		in.Backup, in.SavedAt = "", ""
		in.Doubtful, in.Elsewhere = false, false
	}
}
