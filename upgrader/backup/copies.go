package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/backupfile"
	"github.com/theseusd/theseus/upgrader/internal/progress"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// A backup lies on two members where there are two: whoever made it has another member
// fetch it. Each copy is read to its end before it has its name, and before it is sent.

// copy has one other member keep a backup of this one, and completes where it lies.
func (k *Keeper) copy(ctx context.Context, p ledger.Picture, b *model.Backup) {
	b.Copies = []string{k.Self.Name}
	var failed []string
	others := k.others(p)
	for i, id := range others {
		err := k.haveKept(ctx, id, *b, i == len(others)-1)
		if err == nil {
			b.Copies = append(b.Copies, p.Members[id].Name)
			return
		}
		failed = append(failed, fmt.Sprintf("%s: %v", p.Members[id].Name, err))
	}
	b.Alone = strings.Join(failed, "; ")
}

// haveKept has a member keep a backup of this one, at 1 MiB a second or faster. The last candidate
// may be as slow as 16 KiB a second, as long as it reports good health.
func (k *Keeper) haveKept(ctx context.Context, id string, b model.Backup, last bool) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit+time.Duration(b.Size>>14)*time.Second)
	defer cancel()
	ctx, deadline := progress.Within(ctx, callLimit+time.Duration(b.Size>>20)*time.Second)
	defer deadline.Stop()
	if last {
		deadline.Poll(func(ctx context.Context) bool {
			_, err := peer.Ask(ctx, k.Peers, id)
			return err == nil
		})
	}
	return k.Peers.Call(ctx, id, pathKeep, keepQuestion{Name: b.Name, Member: k.Self.ID, SHA256: b.SHA256}, nil)
}

// keep fetches a backup. Nothing has its name before all of it is there and right.
func (k *Keeper) keep(ctx context.Context, q keepQuestion) error {
	body, _, err := k.Peers.Fetch(ctx, q.Member, pathFile, question{Name: q.Name})
	if err != nil {
		return fmt.Errorf("fetch the backup %s: %w", q.Name, err)
	}
	defer body.Close()
	_, err = k.files.write(q.Name, func(w io.Writer) error {
		found, err := backupfile.Read(io.TeeReader(body, w), func(model.BackupHeader, backupfile.Record) error { return nil })
		if err == nil && found.SHA256 != q.SHA256 {
			err = fmt.Errorf("its digest is %s, and that of the original %s", found.SHA256, q.SHA256)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("keep the backup %s: %w", q.Name, err)
	}
	return nil
}

// liesOn says behind the name of a backup where it lies.
func liesOn(b model.Backup) string {
	text := ", on " + strings.Join(b.Copies, " and ")
	if b.Alone != "" {
		text += " alone: no other member keeps a copy (" + b.Alone + ")"
	}
	return text
}

// others are the ids of the other members, beginning with the one after this.
func (k *Keeper) others(p ledger.Picture) []string {
	var before, behind []string
	for id := range p.Members {
		if id < k.Self.ID {
			before = append(before, id)
		} else if id > k.Self.ID {
			behind = append(behind, id)
		}
	}
	slices.Sort(before)
	slices.Sort(behind)
	return append(behind, before...)
}

// List returns the backups of all members, and names the members that sent none. It fails if no
// member could list its backups.
func (k *Keeper) List(ctx context.Context) (model.BackupList, error) {
	p, err := k.ledger.Look()
	if err != nil {
		return model.BackupList{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	var all []model.Backup
	silent, failed := []string{}, map[string]string{}
	var wg sync.WaitGroup
	var mu sync.Mutex // held for all, silent and failed
	for _, m := range p.Members {
		wg.Go(func() {
			var theirs []model.Backup
			err := k.Peers.Call(ctx, m.ID, pathList, struct{}{}, &theirs)
			mu.Lock()
			defer mu.Unlock()
			if err != nil && model.KindOf(err) != model.NotFound { // an earlier build has none
				silent = append(silent, m.Name)
				if peer.IsAnswer(err) {
					failed[m.Name] = err.Error()
				}
				return
			}
			all = append(all, theirs...)
		})
	}
	wg.Wait()
	slices.Sort(silent)
	if len(failed) > 0 && len(silent) == len(p.Members) {
		problem := model.Problemf(model.Conflict, "no member could list its backups")
		for _, name := range silent {
			problem.Messages = append(problem.Messages, name+": "+cmp.Or(failed[name], "did not answer"))
		}
		return model.BackupList{}, problem
	}
	all = joinCopies(all, func(id string) string { return p.Members[id].Name })
	slices.SortFunc(all, func(a, b model.Backup) int { return strings.Compare(b.Made+b.Name, a.Made+a.Name) })
	return model.BackupList{Backups: all, Silent: silent, Errors: failed}, nil
}

// joinCopies has each backup once in a list, with the names of all members that it lies
// on. One that differs from the others of its name stays by itself.
func joinCopies(all []model.Backup, name func(id string) string) []model.Backup {
	joined := []model.Backup{}
	for _, b := range all {
		i := slices.IndexFunc(joined, func(o model.Backup) bool { return o.Name == b.Name && o.SHA256 == b.SHA256 })
		if i < 0 {
			i, joined = len(joined), append(joined, b)
		}
		joined[i].Copies = append(joined[i].Copies, name(b.Member))
	}
	for i := range joined {
		slices.Sort(joined[i].Copies)
	}
	return joined
}

// Open opens a backup for reading, through whichever member has it whole, this one first.
// The caller closes it.
func (k *Keeper) Open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error) {
	p, err := k.ledger.Look()
	if err != nil {
		return nil, 0, err
	}
	if !isBackup(name) {
		return nil, 0, noBackup(name, nil)
	}
	var silent []string
	for _, id := range append([]string{k.Self.ID}, k.others(p)...) {
		body, size, err := k.openOn(ctx, id, name)
		switch {
		case err == nil:
			return body, size, nil
		case model.KindOf(err) == model.NotFound:
		default:
			silent = append(silent, fmt.Sprintf("%s could not send it (%v)", p.Members[id].Name, err))
		}
	}
	slices.Sort(silent)
	return nil, 0, noBackup(name, silent)
}

func (k *Keeper) openOn(ctx context.Context, id, name string) (io.ReadCloser, int64, error) {
	if id == k.Self.ID {
		return k.files.open(name)
	}
	return k.Peers.Fetch(ctx, id, pathFile, question{Name: name})
}

// Drop removes a backup on every member that has it.
func (k *Keeper) Drop(ctx context.Context, name string) error {
	if !isBackup(name) {
		return noBackup(name, nil)
	}
	if err := k.Cluster.Note(ctx, model.AuditAdmin, "asked for backup "+name+" to be removed"); err != nil {
		return err
	}
	p, err := k.ledger.Look()
	if err != nil {
		return err
	}
	var removed, silent []string
	for _, id := range append([]string{k.Self.ID}, k.others(p)...) {
		err := k.dropOn(ctx, id, name)
		switch {
		case err == nil:
			removed = append(removed, p.Members[id].Name)
		case model.KindOf(err) != model.NotFound:
			silent = append(silent, fmt.Sprintf("%s (%v)", p.Members[id].Name, err))
		}
	}
	switch {
	case len(silent) > 0 && len(removed) > 0:
		return model.Problemf(model.Unavailable, "the backup %s is removed on %s, and may be left on %s: remove it again when that answers",
			name, strings.Join(removed, ", "), strings.Join(silent, ", ")).About("backups", name)
	case len(removed) == 0:
		return noBackup(name, silent)
	}
	return nil
}

func (k *Keeper) dropOn(ctx context.Context, id, name string) error {
	if id == k.Self.ID {
		return k.files.drop(name)
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return k.Peers.Call(ctx, id, pathDrop, question{Name: name}, nil)
}
