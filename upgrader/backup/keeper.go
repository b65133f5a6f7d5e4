package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	// Limit is the timeout for the backup before an upgrade.
	Limit = time.Minute
	// callLimit is the timeout for a short request to another member.
	callLimit = 10 * time.Second
)

// Keeper makes backups on its member, and finds those of all members.
type Keeper struct {
	*node.Node

	files files
}

// New returns a Keeper and registers its member-to-member handlers.
func New(n *node.Node) *Keeper {
	k := &Keeper{Node: n, files: files{dataDir: n.DataDir}}
	n.Cluster.Handle(pathList, k.handleList)
	n.Cluster.HandleStream(pathFile, k.handleFile)
	n.Cluster.Handle(pathDrop, k.handleDrop)
	n.Cluster.Handle(pathKeep, k.handleKeep)
	return k
}

// Make backs up the current records on this member. The backup stays until an operator removes it.
func (k *Keeper) Make(ctx context.Context, reason, by string) (model.Backup, error) {
	return k.make(ctx, manual, reason, by)
}

// MakeFor makes the backup for a run of an upgrade, and records it.
func (k *Keeper) MakeFor(ctx context.Context, up *model.Upgrade) error {
	limited, cancel := context.WithTimeout(ctx, Limit) // a separate context: the backup must be recorded even if the second copy times out
	defer cancel()
	b, err := k.make(limited, automatic, "before the upgrade to "+up.Archive.Version, rollout.ByItself)
	if err != nil {
		return err
	}
	err = k.Propose(ctx, fsm.OpUpgradeBackup, fsm.UpgradeBackup{
		ID: up.ID, Run: up.Runs, Backup: b.Name, Note: k.Self.Name + ": made the backup " + b.Name + locationText(b)})
	if errors.Is(err, fsm.ErrConflict) {
		return nil // the upgrade is no longer in the state that needed this backup
	}
	return err
}

func (k *Keeper) make(ctx context.Context, kind, reason, by string) (b model.Backup, err error) {
	if err := k.Cluster.ReadIndex(ctx); err != nil {
		return b, err
	}
	if b, err = k.write(kind, reason, by); err != nil {
		return b, fmt.Errorf("make a backup: %w", err)
	}
	p, err := k.Look()
	if err != nil {
		return b, err
	}
	if err := k.Propose(ctx, fsm.OpBackupMade, fsm.BackupMade{Backup: b}); err != nil {
		return b, fmt.Errorf("record the backup %s: %w", b.Name, err)
	}
	k.copy(ctx, p, &b)
	return b, nil
}

func (k *Keeper) write(kind, reason, by string) (model.Backup, error) {
	now := time.Now().UTC()
	b := model.Backup{Name: kind + now.Format("20060102T150405Z") + "-" + strings.ToLower(rand.Text()[:6]) + suffix,
		Member: k.Self.ID, Made: now.Format(time.RFC3339), By: by, Reason: reason}
	size, err := k.files.write(b.Name, func(w io.Writer) error {
		return k.Records.View(func(v *fsm.View) error { return k.fill(v, w, &b) })
	})
	b.Size = size
	return b, err
}

// fill writes the records of v to w, and sets b's version, index and digest.
func (k *Keeper) fill(v *fsm.View, w io.Writer, b *model.Backup) error {
	c, err := v.Cluster()
	if err != nil {
		return err
	}
	b.Version, b.Index = c.Version, v.Index()
	b.SHA256, err = v.WriteBackup(w, model.BackupHeader{
		Format: export.BackupFormat, Product: k.Self.Version, Version: c.Version, Level: c.Level, Cluster: c.ID,
		Made: b.Made, By: b.By, Reason: b.Reason, Index: b.Index})
	return err
}
