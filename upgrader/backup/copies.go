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

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// Each backup is stored on two members if possible: its creator asks another member to fetch it. A copy is
// verified in full before it gets its final name, and again before it is sent.

// copy asks one other member to store a copy of b, and records the locations in b.
func (k *Keeper) copy(ctx context.Context, p ledger.Picture, b *model.Backup) {
	b.Copies = []string{k.Self.Name}
	var failed []string
	others := k.others(p)
	for i, id := range others {
		err := k.requestCopy(ctx, id, *b, i == len(others)-1)
		if err == nil {
			b.Copies = append(b.Copies, p.Members[id].Name)
			return
		}
		failed = append(failed, fmt.Sprintf("%s: %v", p.Members[id].Name, err))
	}
	b.Alone = strings.Join(failed, "; ")
}

// requestCopy asks a member to fetch a backup. The timeout assumes at least 1 MiB/s. For the last candidate
// it assumes only 16 KiB/s, as long as that member reports good health.
func (k *Keeper) requestCopy(ctx context.Context, id string, b model.Backup, last bool) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit+time.Duration(b.Size>>14)*time.Second)
	defer cancel()
	ctx, deadline := peer.WithIdleLimit(ctx, callLimit+time.Duration(b.Size>>20)*time.Second)
	defer deadline.Stop()
	if last {
		deadline.Poll(func(ctx context.Context) bool {
			_, err := peer.Ask(ctx, k.Cluster, id)
			return err == nil
		})
	}
	return k.Cluster.Call(ctx, id, pathKeep, keepRequest{Name: b.Name, Member: k.Self.ID, SHA256: b.SHA256}, nil)
}

// keep fetches a backup, and stores it under its name only after verifying it.
func (k *Keeper) keep(ctx context.Context, q keepRequest) error {
	body, _, err := k.Cluster.Fetch(ctx, q.Member, pathFile, nameRequest{Name: q.Name})
	if err != nil {
		return fmt.Errorf("fetch the backup %s: %w", q.Name, err)
	}
	defer body.Close()
	_, err = k.files.write(q.Name, func(w io.Writer) error {
		found, err := export.ReadBackup(io.TeeReader(body, w), func(model.BackupHeader, export.Record) error { return nil })
		if err == nil && found.SHA256 != q.SHA256 {
			err = fmt.Errorf("the copy has digest %s, but the original has %s", found.SHA256, q.SHA256)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("store the backup %s: %w", q.Name, err)
	}
	return nil
}

// locationText returns the text that follows a backup's name to say where it is stored.
func locationText(b model.Backup) string {
	text := ", on " + strings.Join(b.Copies, " and ")
	if b.Alone != "" {
		text += " alone: no other member keeps a copy (" + b.Alone + ")"
	}
	return text
}

// others returns the ids of the other members in ring order, starting after this one.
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
	p, err := k.Look()
	if err != nil {
		return model.BackupList{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	var all []model.Backup
	unanswered, failed := []string{}, map[string]string{}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards all, unanswered and failed
	for _, m := range p.Members {
		wg.Go(func() {
			var theirs []model.Backup
			err := k.Cluster.Call(ctx, m.ID, pathList, struct{}{}, &theirs)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				unanswered = append(unanswered, m.Name)
				if peer.IsAnswer(err) {
					failed[m.Name] = err.Error()
				}
				return
			}
			all = append(all, theirs...)
		})
	}
	wg.Wait()
	natural.Sort(unanswered)
	if len(failed) > 0 && len(unanswered) == len(p.Members) {
		problem := model.Problemf(model.Conflict, "no member could list its backups")
		for _, name := range unanswered {
			problem.Messages = append(problem.Messages, name+": "+cmp.Or(failed[name], "did not answer"))
		}
		return model.BackupList{}, problem
	}
	all = joinCopies(all, func(id string) string { return p.Members[id].Name })
	slices.SortFunc(all, func(a, b model.Backup) int { return strings.Compare(b.Made+b.Name, a.Made+a.Name) })
	return model.BackupList{Backups: all, Silent: unanswered, Errors: failed}, nil
}

// joinCopies merges the copies of each backup into one entry that names all their members. Copies with the
// same name but different digests stay separate.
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
		natural.Sort(joined[i].Copies)
	}
	return joined
}

// Open opens a backup from any member that has an intact copy, trying this one first. The caller closes it.
func (k *Keeper) Open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error) {
	p, err := k.Look()
	if err != nil {
		return nil, 0, err
	}
	if !isBackup(name) {
		return nil, 0, noBackup(name, nil)
	}
	var unanswered []string
	for _, id := range append([]string{k.Self.ID}, k.others(p)...) {
		body, size, err := k.openOn(ctx, id, name)
		switch {
		case err == nil:
			return body, size, nil
		case model.KindOf(err) == model.NotFound:
		default:
			unanswered = append(unanswered, fmt.Sprintf("%s could not send it (%v)", p.Members[id].Name, err))
		}
	}
	natural.Sort(unanswered)
	return nil, 0, noBackup(name, unanswered)
}

func (k *Keeper) openOn(ctx context.Context, id, name string) (io.ReadCloser, int64, error) {
	if id == k.Self.ID {
		return k.files.open(name)
	}
	return k.Cluster.Fetch(ctx, id, pathFile, nameRequest{Name: name})
}

// Drop removes a backup on every member that has it.
func (k *Keeper) Drop(ctx context.Context, name string) error {
	if !isBackup(name) {
		return noBackup(name, nil)
	}
	if err := k.Cluster.Note(ctx, model.AuditAdmin, "asked for backup "+name+" to be removed"); err != nil {
		return err
	}
	p, err := k.Look()
	if err != nil {
		return err
	}
	var removed, unanswered []string
	for _, id := range append([]string{k.Self.ID}, k.others(p)...) {
		err := k.dropOn(ctx, id, name)
		switch {
		case err == nil:
			removed = append(removed, p.Members[id].Name)
		case model.KindOf(err) != model.NotFound:
			unanswered = append(unanswered, fmt.Sprintf("%s (%v)", p.Members[id].Name, err))
		}
	}
	switch {
	case len(unanswered) > 0 && len(removed) > 0:
		return model.Problemf(model.Unavailable, "the backup %s was removed on %s, but may remain on %s: remove it again when all members answer",
			name, strings.Join(removed, ", "), strings.Join(unanswered, ", ")).About("backups", name)
	case len(removed) == 0:
		return noBackup(name, unanswered)
	}
	return nil
}

func (k *Keeper) dropOn(ctx context.Context, id, name string) error {
	if id == k.Self.ID {
		return k.files.drop(name)
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return k.Cluster.Call(ctx, id, pathDrop, nameRequest{Name: name}, nil)
}
