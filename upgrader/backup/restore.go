package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	// restoreLimit is the maximum size of an uploaded backup.
	restoreLimit = 4 << 30
	// restoreBatch is the number of record bytes per restore command. A larger record is sent alone.
	restoreBatch = 256 << 10
)

// Restore loads a backup into this cluster, which must be new. The cluster keeps its own records until the
// whole backup has arrived. The records are then replaced on every member at once, users included, and all
// logins end.
func (k *Keeper) Restore(ctx context.Context, body io.Reader, by string) (model.Restored, error) {
	var r model.Restored
	if err := k.restorable(ctx); err != nil { // before the first byte is read
		return r, err
	}
	f, err := k.spoolRestore(body)
	if err != nil {
		return r, err
	}
	defer f.Close()
	found, err := export.ReadBackup(f, nil)
	if err != nil {
		return r, model.Problemf(model.Refused, "%v", err)
	}
	if err := k.checkCompatible(found); err != nil {
		return r, err
	}
	r = model.Restored{BackupContents: found, Cluster: newClusterID()}
	err = k.restoreFrom(ctx, f, r, by)
	if err == nil {
		k.Log.Info("restored a backup", "made", r.Header.Made, "of", r.Header.Cluster, "by", by, "cluster", r.Cluster)
	}
	return r, err
}

// spoolRestore copies the upload to an unlinked temporary file.
func (k *Keeper) spoolRestore(body io.Reader) (*os.File, error) {
	f, err := os.CreateTemp(k.DataDir, ".restore-*")
	if err != nil {
		return nil, fmt.Errorf("store the backup: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	n, err := io.Copy(f, io.LimitReader(body, restoreLimit+1))
	var problem *model.Problem
	switch {
	case errors.As(err, &problem): // for example, the sender lost its authorization
	case err != nil:
		err = model.Problemf(model.Malformed, "receive the backup: %v", err)
	case n > restoreLimit:
		err = model.Problemf(model.TooLarge, "the backup is larger than %d bytes", int64(restoreLimit))
	default:
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// restorable returns an error unless the cluster is new.
func (k *Keeper) restorable(ctx context.Context) error {
	if err := k.Cluster.ReadIndex(ctx); err != nil {
		return err
	}
	return k.Records.View(func(v *fsm.View) error {
		is, err := v.Untouched()
		if err == nil && !is {
			err = errInUse()
		}
		return err
	})
}

func errInUse() error {
	return model.Problemf(model.Conflict, "this cluster is in use: a backup can be restored only into a new cluster with no profiles, no upgrades and only its initial user: start theseusd on empty data directories")
}

// checkCompatible returns an error if an intact backup cannot be restored into this cluster.
func (k *Keeper) checkCompatible(found model.BackupContents) error {
	p, err := k.Look()
	if err != nil {
		return err
	}
	if err := fsm.Released(found.Header.Level); err != nil {
		return err
	}
	switch h := found.Header; {
	case h.Level > p.Cluster.Level && !release.Older(p.Cluster.Version, h.Version):
		return model.Problemf(model.Refused, "the backup has protocol level %d, but this cluster is at %d: restore it into a new cluster of the build that wrote it (%s), or of a later one",
			h.Level, p.Cluster.Level, h.Product)
	case release.Older(p.Cluster.Version, h.Version):
		return model.Problemf(model.Refused, "the backup is from a cluster at version %s (protocol level %d), but this cluster is at %s (%d): restore it into a cluster of %s or later",
			h.Version, h.Level, p.Cluster.Version, p.Cluster.Level, h.Version)
	case found.Users == 0:
		return model.Problemf(model.Refused, "the backup holds no user, so logging in would be impossible")
	}
	return nil
}

// restoreFrom sends the records of a verified backup through the log.
func (k *Keeper) restoreFrom(ctx context.Context, f *os.File, r model.Restored, by string) error {
	id := strings.ToLower(rand.Text())
	err := k.sendRestore(ctx, f, id, r, by)
	if err == nil || k.committed(ctx, r.Cluster) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	// If this cleanup fails too, the next restore drops the partial records.
	_ = k.Propose(ctx, fsm.OpRestoreDrop, fsm.RestoreRef{ID: id})
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "the cluster's records were changed, or another restore began, during this restore: nothing was restored")
	}
	return fmt.Errorf("restore the backup: %w", err)
}

// committed reports whether a restore whose response was lost has been committed anyway.
func (k *Keeper) committed(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	if k.Cluster.ReadIndex(ctx) != nil {
		return false
	}
	p, err := k.Look()
	return err == nil && p.Cluster.ID == id
}

func (k *Keeper) sendRestore(ctx context.Context, f *os.File, id string, r model.Restored, by string) error {
	if err := k.Propose(ctx, fsm.OpRestoreBegin, fsm.RestoreBegin{ID: id, By: by, Backup: r.Header}); err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	b := &batch{put: fsm.RestorePut{ID: id}, send: func(put fsm.RestorePut) error { return k.Propose(ctx, fsm.OpRestorePut, put) }}
	found, err := export.ReadBackup(f, func(_ model.BackupHeader, record export.Record) error { return b.add(record) })
	if err != nil {
		return err
	}
	if err := b.flush(); err != nil {
		return err
	}
	return k.Propose(ctx, fsm.OpRestoreCommit, fsm.RestoreCommit{ID: id, Records: found.Records, Digest: found.Digest, Cluster: r.Cluster})
}

// batch gathers records until there are enough for a command.
type batch struct {
	put  fsm.RestorePut
	size int
	send func(fsm.RestorePut) error
}

func (b *batch) add(r export.Record) error {
	if b.size += len(r.Key) + len(r.Value); b.size > restoreBatch {
		if err := b.flush(); err != nil {
			return err
		}
		b.size = len(r.Key) + len(r.Value)
	}
	b.put.Records = append(b.put.Records, r)
	return nil
}

func (b *batch) flush() error {
	if len(b.put.Records) == 0 {
		return nil
	}
	err := b.send(b.put)
	if model.KindOf(err) == model.TooLarge {
		// Protocol level 3 did not limit the size of a profile, so one may be too large for a follower to
		// forward.
		r := b.put.Records[0]
		err = model.Problemf(model.TooLarge, "record %s/%s has %d bytes, more than a follower can forward: nothing was restored: send the backup to the leader, which `theseus system ha leader` names",
			r.Bucket, r.Key, len(r.Value))
	}
	b.put.Have += len(b.put.Records)
	b.put.Records, b.size = nil, 0
	return err
}

func newClusterID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails, says crypto/rand
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
