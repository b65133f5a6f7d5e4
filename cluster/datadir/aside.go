package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// asideFile, in the data directory, records where the previous data is kept during a join to another cluster.
const asideFile = "before-join.json"

// beforeJoin, followed by a timestamp, names the directory for the previous data.
const beforeJoin = "before-join-"

// memberFiles returns the files that tie a data directory to one cluster. Other files, such as the lock, a
// token file or data set aside earlier, are never moved.
func memberFiles() []string {
	return []string{"raft.db", "raft-wal", "state", "tls", identityFile, joinFile, removedFile, voteFile, "admin-password", "release.json"}
}

// aside is the content of asideFile. It is written before the first file is moved.
type aside struct {
	To    string `json:"to"`    // a directory in the data directory
	Moved bool   `json:"moved"` // the move is complete; the data directory now holds the joiner's files
}

// SetAside prepares a data directory for a join, by moving the data of a single-member cluster to a
// subdirectory. It does so only if the join token is for a different cluster, so the same command line also
// works for later starts. Data that an earlier start set aside without joining is restored first.
//
// The data directory must be locked, with nothing in it open.
func SetAside(dir string, j pki.Invitation, log *slog.Logger) error {
	a, err := readAside(dir)
	if err != nil || a != nil && j.URL != "" && Joining(dir) {
		return err // the earlier join continues
	}
	if a != nil {
		if err := a.putBack(dir, log); err != nil {
			return err
		}
	}
	if j.URL == "" || j.Token == "" {
		return nil
	}
	if a, err = decideAside(dir, j); err != nil || a == nil {
		return err
	}
	log.Warn("joining another cluster; the previous data of this member is set aside until it has joined", "directory", filepath.Join(dir, a.To))
	if err := move(dir, filepath.Join(dir, a.To), memberFiles()); err != nil {
		return err
	}
	a.Moved = true
	return a.write(dir)
}

// EndAside restores the data that was set aside if the join has failed. Call it at the end of the process,
// under the same conditions as SetAside.
func EndAside(dir string, log *slog.Logger) error {
	a, err := readAside(dir)
	if err != nil || a == nil {
		return err
	}
	if Joining(dir) {
		log.Warn("this member was admitted and has not joined yet: the next start continues the join; a start without --join restores the previous data", "directory", filepath.Join(dir, a.To))
		return nil
	}
	return a.putBack(dir, log)
}

// LastAside returns the newest directory in dir with data that was set aside for a join, or "".
func LastAside(dir string) (last string) {
	entries, _ := os.ReadDir(dir) // sorted; an unreadable directory counts as empty
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if _, err := os.Stat(filepath.Join(path, identityFile)); err == nil && strings.HasPrefix(e.Name(), beforeJoin) {
			last = path
		}
	}
	return last
}

// putBack restores the data that was set aside. It can resume after a crash.
func (a *aside) putBack(dir string, log *slog.Logger) error {
	from := filepath.Join(dir, a.To)
	if a.Moved {
		for _, name := range memberFiles() {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return fmt.Errorf("restore the data from before the join: %w", err)
			}
		}
		a.Moved = false
		if err := a.write(dir); err != nil {
			return err
		}
	}
	if err := move(from, dir, memberFiles()); err != nil {
		return err
	}
	if err := durable.Remove(filepath.Join(dir, asideFile)); err != nil {
		return err
	}
	os.Remove(from) // fails harmlessly if the directory holds other files
	log.Warn("this member has not joined; its previous data is restored, and a start without --join uses it", "directory", dir)
	return nil
}

func (a *aside) write(dir string) error {
	raw, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return durable.WriteBytes(filepath.Join(dir, asideFile), 0o600, append(raw, '\n'))
}

// readAside reads asideFile. It returns nil if there is none.
func readAside(dir string) (*aside, error) {
	raw, err := os.ReadFile(filepath.Join(dir, asideFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var a aside
	if err == nil {
		err = strictjson.Decode(raw, &a)
	}
	if err == nil && (a.To == "" || a.To != filepath.Base(a.To)) {
		err = fmt.Errorf("%q is not a subdirectory of the data directory", a.To)
	}
	if err != nil {
		return nil, fmt.Errorf("look for data that was set aside for a join: read %s: %w", asideFile, err)
	}
	return &a, nil
}

// decideAside chooses and records a directory for the current data. It returns nil if the data stays in
// place.
func decideAside(dir string, j pki.Invitation) (*aside, error) {
	ca, err := os.ReadFile(filepath.Join(dir, "tls", "ca.pem"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // never part of a cluster
	}
	if err != nil {
		return nil, err
	}
	mine, err := pki.Fingerprints(ca)
	if err != nil {
		return nil, fmt.Errorf("join %s: %w", j.URL, err)
	}
	fingerprint, _, err := pki.SplitJoinToken(j.Token)
	if err != nil || slices.Contains(mine, fingerprint) {
		return nil, nil // an existing member ignores a malformed token
	}
	if same, err := checkAlone(dir, j, fingerprint); same || err != nil {
		return nil, err
	}
	to := &aside{To: beforeJoin + time.Now().UTC().Format("20060102T150405Z")}
	if err := os.Mkdir(filepath.Join(dir, to.To), 0o700); err != nil {
		return nil, fmt.Errorf("join %s: set the existing data aside: %w", j.URL, err)
	}
	return to, to.write(dir)
}

// checkAlone returns an error if the data belongs to another cluster that has several members. same is true
// if the token is for the data's own cluster, but names an API CA that has since been retired.
func checkAlone(dir string, j pki.Invitation, fingerprint string) (same bool, err error) {
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		return false, fmt.Errorf("join %s: read the existing data: %w", j.URL, err)
	}
	defer s.Close()
	var members []model.Member
	if err := s.View(func(v *fsm.View) error {
		cas, err := fsm.Authorities(v)
		if err != nil {
			return err
		}
		same = slices.Contains(cas.Retired, fingerprint)
		members, err = v.Members()
		return err
	}); err != nil {
		return false, fmt.Errorf("join %s: read the existing data: %w", j.URL, err)
	}
	if len(members) > 1 && !same {
		return false, model.Problemf(model.Refused, "join %s: this data directory belongs to another cluster, of %d members: remove this member there first (`theseus system ha remove`), and give it a new data directory",
			j.URL, len(members))
	}
	return same, nil
}
