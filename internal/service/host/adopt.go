package host

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// AdoptOptions are the inputs of an adoption besides its package.
type AdoptOptions struct {
	Root   string
	Member string // THESEUS_MEMBER for running-version
	// Keys are the public keys to pin, each as one word. Without any, those of an earlier adoption
	// stay; DefaultKeys are pinned if there are none.
	Keys, DefaultKeys []string
}

// Plan is the adoption of one service, checked but not begun.
type Plan struct {
	Manifest manifest.Service
	RunAs    string   // who runs the commands
	Keys     []string // to pin
	Signer   string   // of the package, if it was verified with Keys
	Absent   []string // paths that do not exist yet

	service service
	member  string
}

// Adopted is the outcome of an adoption.
type Adopted struct {
	Version, Image string   // of the current tree
	Notes          []string // for the operator
}

// PlanAdoption verifies a package, and plans the adoption of each of its services that has files
// on this host. It changes nothing, and runs no command of the package.
func PlanAdoption(ctx context.Context, pkg io.ReaderAt, size int64, o AdoptOptions) (plans []Plan, skipped []string, err error) {
	p, proof, err := OpenPackage(ctx, pkg, size)
	if err != nil {
		return nil, nil, err
	}
	facts, err := p.Verify(ctx, staging.Trust{AllowUnsigned: true})
	if err != nil {
		return nil, nil, err
	}
	m, err := parseManifest(proof)
	if err != nil {
		return nil, nil, err
	}
	root := absoluteRoot(o.Root)
	for _, block := range m.Services {
		plan := Plan{Manifest: block, service: service{root, block.Name}, member: o.Member}
		for _, path := range block.Paths {
			if _, err := os.Stat(root + path); errors.Is(err, os.ErrNotExist) {
				plan.Absent = append(plan.Absent, path)
			}
		}
		if len(plan.Absent) == len(block.Paths) {
			skipped = append(skipped, block.Name)
			continue
		}
		if _, err := recordOf(proof, facts, block.Name); err != nil {
			return nil, nil, err
		}
		if err := plan.complete(ctx, proof, o); err != nil {
			return nil, nil, err
		}
		plans = append(plans, plan)
	}
	if len(plans) == 0 {
		return nil, nil, refused("%s is not installed on this host: %s does not exist. Install and start the service first, or correct the manifest's field files", m.Name, root+m.Services[0].Paths[0])
	}
	return plans, skipped, nil
}

// complete finds the keys and the user of a plan, and checks it against the host.
func (p *Plan) complete(ctx context.Context, proof staging.Proof, o AdoptOptions) error {
	s, m := p.service, p.Manifest
	earlier, err := p.earlier()
	if err != nil {
		return err
	}
	if p.Keys = o.Keys; len(p.Keys) == 0 {
		p.Keys = earlier.Keys
	}
	if len(p.Keys) == 0 {
		p.Keys = o.DefaultKeys
	}
	if len(p.Keys) == 0 && m.Unit != "" {
		return refused("%s runs as the unit %s, so the root helper upgrades it and needs to know whose packages to accept: add --trusted-key K.pub", s.name, m.Unit)
	}
	if len(p.Keys) > 0 {
		trust, err := s.trust(adoption{Keys: p.Keys}, nil, nil)
		if err != nil {
			return err
		}
		facts, err := proof.Verify(trust)
		if err != nil {
			return err
		}
		p.Signer = facts.Signer
	}
	p.RunAs = strconv.Itoa(os.Geteuid())
	if m.Unit != "" {
		if p.RunAs, err = (unit.Unit{Name: m.Unit, Timeout: time.Minute}).User(ctx); err != nil {
			return refused("%s: %v", s.name, err)
		}
	}
	if m.User != "" {
		p.RunAs = m.User
	}
	_, err = s.runner(p.RunAs, p.member)
	return err
}

// earlier returns the record of an earlier adoption, if any, and checks the plan's paths.
func (p Plan) earlier() (adoption, error) {
	s := p.service
	a, err := s.readAdoption()
	switch {
	case model.KindOf(err) == model.NotFound:
	case err != nil:
		return a, err
	case a.Unfinished == "release":
		return a, refused("%s", s.unfinished(a))
	}
	if err := s.covers(a, p.Manifest); err != nil {
		return a, err
	}
	others, err := servicesBelow(s.root)
	if err != nil {
		return a, err
	}
	for _, path := range p.Manifest.Paths {
		for _, other := range others {
			theirs, _ := other.readAdoption() // the loop below catches a path that leads into a tree
			if other != s && slices.ContainsFunc(theirs.Paths, func(their string) bool { return s.overlap(path, their) }) {
				return a, refused("%s belongs to the service %s, and a path can belong to only one: leave it out of the manifest's field files, or release %[2]s", s.root+path, other.name)
			}
		}
		for _, own := range []string{treesDir, envDir, backupsDir} {
			if s.overlap(path, own) {
				return a, refused("%s overlaps %s, where Theseus keeps its own files: name only the service's programs in the manifest's field files", s.root+path, s.root+own)
			}
		}
	}
	return a, nil
}

// overlap reports whether one of two host paths lies in the other, by name or through links.
func (s service) overlap(a, b string) bool {
	realA, realB := realPlace(s.root+a), realPlace(s.root+b)
	return tree.Within(a, b) || tree.Within(b, a) || tree.Within(realA, realB) || tree.Within(realB, realA)
}

// Adopt carries out a plan. It restarts nothing, can be repeated, and finishes an adoption that was
// interrupted. A first adoption that fails is undone.
func (p Plan) Adopt(ctx context.Context) (done Adopted, err error) {
	s := p.service
	version, unknown := p.runningVersion(ctx)
	if _, err := s.readCurrent(); err != nil && unknown != nil {
		return done, unknown
	}
	if err := p.checkAccess(); err != nil {
		return done, err
	}
	unlock, err := s.lockForOperator(ctx)
	if err != nil {
		return done, err
	}
	defer unlock()
	earlier, err := p.earlier() // again, under the lock
	if err != nil {
		return done, err
	}
	a := adopter{Plan: p, service: s, earlier: earlier, version: version, unknownVersion: unknown}
	done, err = a.adopt(ctx)
	err = errors.Join(err, os.RemoveAll(s.file(scratchDir)))
	if err != nil && earlier.Format == 0 {
		if _, undoErr := s.release(context.WithoutCancel(ctx), true); undoErr != nil {
			err = fmt.Errorf("%w; undo the adoption: %w", err, undoErr)
		}
	}
	if err == nil {
		done.Notes = append(done.Notes, p.enableHelper(ctx)...)
	}
	return done, err
}

// enableHelper enables the root helper's socket, which stays off on a host without services. It
// returns what the operator still has to do.
func (p Plan) enableHelper(ctx context.Context) (notes []string) {
	s := p.service
	if s.root != "" || os.Geteuid() != 0 {
		return nil
	}
	if err := (Local{}).CheckPrivileged(s.name); err != nil {
		return []string{"unless theseusd runs as root, it cannot upgrade the service yet: " + err.Error()}
	}
	if failure := (unit.Unit{Name: HelperUnit, Timeout: time.Minute}).Enable(ctx).Failure; failure != "" {
		return []string{"unless theseusd runs as root, it needs the root helper, which the deb and rpm of Theseus install: " + failure}
	}
	return nil
}

func (p Plan) runningVersion(ctx context.Context) (string, error) {
	s := p.service
	r, err := s.runner(p.RunAs, p.member)
	if err != nil {
		return "", err
	}
	version, failure := r.runningVersion(ctx, p.Manifest)
	if failure == "" && !isVersion(version) {
		failure = fmt.Sprintf("running-version printed %q, which is not a version such as 1.2.3", version)
	}
	if failure != "" {
		return "", refused("%s was not adopted, because %s: check that the service runs, and that %s has the values that this command needs", s.name, failure, s.envFile())
	}
	return version, nil
}

// checkAccess fails before anything is changed if this user cannot replace the paths.
func (p Plan) checkAccess() error {
	for _, path := range append([]string{treesDir + "/" + p.service.name}, p.Manifest.Paths...) {
		dir := filepath.Dir(p.service.root + path)
		for !exists(dir) {
			dir = filepath.Dir(dir)
		}
		if !writable(dir) {
			return refused("this user cannot write to %s: adopt the service as root", dir)
		}
	}
	return nil
}

// lockForOperator excludes other adoptions and releases, installs and switches. It refuses while
// a switch is unfinished.
func (s service) lockForOperator(ctx context.Context) (unlock func(), err error) {
	if err := tree.MakeDirs(s.dir()); err != nil {
		return nil, err
	}
	unlockHost, err := lock(ctx, s.root+treesDir+"/.lock", installWait, "another service is being adopted or released")
	if err != nil {
		return nil, err
	}
	unlockService, err := s.lockAll(ctx, time.Second)
	if err != nil {
		unlockHost()
		return nil, err
	}
	return func() { unlockService(); unlockHost() }, nil
}

// adopter does the steps of one adoption, under all locks.
type adopter struct {
	Plan
	service
	earlier        adoption // zero at the first
	version        string   // that runs
	unknownVersion error    // why version is ""
}

func (a adopter) adopt(ctx context.Context) (done Adopted, err error) {
	st, err := readOptional[state](a.file(stateFile))
	if err != nil {
		return done, err
	}
	if st.Intent != nil {
		return done, a.interruptedSwitch()
	}
	m := a.Manifest
	record := adoption{Format: format, Paths: m.Paths, Unit: m.Unit, User: m.User, RunAs: a.RunAs, Keys: a.Keys,
		Links: map[string]string{}, Holds: a.earlier.Holds, Unfinished: "adopt"}
	if a.earlier.Format == 0 {
		record.PID = os.Getpid()
	}
	maps.Copy(record.Links, a.earlier.Links)
	layout := tree.Layout{Root: a.root, Paths: m.Paths, Links: record.Links}

	// Everything that can be refused comes before the first change.
	current, intact := a.intactTree()
	if !intact && a.version == "" && (current.Image == "" || a.earlier.Unfinished == "") {
		return done, a.unknownVersion
	}
	missing := m.Paths
	if intact {
		missing = a.lacking(current)
		record.Adding = missing
	}
	if err := a.capture(layout, missing); err != nil {
		return done, err
	}
	holds, err := a.planHolds(ctx, &record)
	if err != nil {
		return done, err
	}

	if err := crash.Point("adopt-record", func() error { return writeJSON(a.file(adoptionFile), record) }); err != nil {
		return done, err
	}
	if intact {
		current, err = a.amend(layout, current, st)
	} else {
		current, err = a.newBaseline(current, st)
	}
	if err != nil {
		return done, err
	}
	if err := crash.Point("adopt-hold", func() error { return holds.apply(ctx) }); err != nil {
		return done, err
	}
	for _, path := range m.Paths {
		if err := crash.Point("adopt-link", func() error { return a.link(path) }); err != nil {
			return done, fmt.Errorf("replace %s by a link: %w", a.root+path, err)
		}
	}
	if m.Commands[manifest.Backup] != "" {
		if err := tree.MakeDirs(a.backups()); err != nil {
			return done, err
		}
	}
	record.Unfinished, record.PID, record.Adding = "", 0, nil
	err = crash.Point("adopt-done", func() error { return writeJSON(a.file(adoptionFile), record) })
	return Adopted{Version: current.Manifest.Version, Image: current.Image, Notes: holds.notes}, err
}

func (s service) interruptedSwitch() error {
	return model.Problemf(model.Conflict, "a switch of %s was interrupted: start theseusd, which finishes it; or delete %s and start the service yourself", s.name, s.file(stateFile))
}

// intactTree returns the current tree, if any, and whether it still is what is installed.
func (a adopter) intactTree() (current treeRecord, intact bool) {
	current, err := a.readCurrent()
	if err != nil || a.earlier.Format == 0 {
		return treeRecord{}, false
	}
	changes, err := tree.Changes(a.treeDir(current.Image), a.index(current.Image))
	// An interrupted adoption may have moved a new path into the tree, which its index then lacks.
	lacking := a.lacking(current)
	changes = slices.DeleteFunc(changes, func(change string) bool {
		file, added := strings.CutSuffix(change, tree.Added)
		return added && slices.ContainsFunc(a.earlier.Adding, func(path string) bool {
			return slices.Contains(lacking, path) && (tree.Within(file, path) || tree.Within(path, file))
		})
	})
	replaced := func(path string) bool { return !slices.Contains(lacking, path) && !a.linked(path) }
	return current, err == nil && len(changes) == 0 && !slices.ContainsFunc(current.Manifest.Paths, replaced)
}

// lacking returns the paths to copy into an existing tree: new ones, and those that an
// interrupted adoption was adding and had not linked yet.
func (a adopter) lacking(t treeRecord) (paths []string) {
	for _, path := range a.Manifest.Paths {
		if !slices.Contains(t.Manifest.Paths, path) || slices.Contains(a.earlier.Adding, path) && !a.linked(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// capture copies those of the host paths that exist to the scratch tree.
func (a adopter) capture(layout tree.Layout, paths []string) error {
	if err := errors.Join(a.newScratch(), tree.MakeDirs(a.scratchTree())); err != nil {
		return err
	}
	for _, path := range paths {
		if _, err := os.Stat(a.root + path); errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err := layout.Capture(path, a.scratchTree()+path); err != nil {
			return fmt.Errorf("copy the files of %s: %w", a.name, err)
		}
	}
	return nil
}

// newBaseline makes the scratch tree the current one. Its files are those that the host paths lead
// to, so the service sees no change. before is the current tree, if there is one.
func (a adopter) newBaseline(before treeRecord, st state) (treeRecord, error) {
	t := treeRecord{Baseline: true, Manifest: a.Manifest}
	t.Manifest.Version, t.Manifest.From = a.version, ""
	if a.version == "" {
		t.Manifest.Version = before.Manifest.Version
	}
	files, err := tree.WriteIndex(a.scratchTree(), a.scratchIndex())
	if err != nil {
		return t, err
	}
	described, err := json.Marshal(t)
	if err != nil {
		return t, err
	}
	t.Image = fmt.Sprintf("sha256:%x", sha256.Sum256(append(described, files...)))
	if t.Image == before.Image {
		if changes, err := tree.Changes(a.treeDir(t.Image), a.index(t.Image)); err == nil && len(changes) == 0 {
			return before, nil
		}
		// Links lead through that tree, so it cannot be replaced under its name.
		t.Image = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(t.Image)))
	}
	if err := crash.Point("adopt-tree", func() error { return a.commit(t.Image) }); err != nil {
		return t, err
	}
	if err := crash.Point("adopt-index", func() error { return a.writeTree(t) }); err != nil {
		return t, err
	}
	if err := writeJSON(a.file(stateFile), st.keeping("")); err != nil {
		return t, err
	}
	return t, crash.Point("adopt-current", func() error { return a.setCurrent(t.Image) })
}

// amend gives the current and the kept tree the new paths and the manifest of this adoption. They
// keep their images, because the service goes on running from the current one.
func (a adopter) amend(layout tree.Layout, current treeRecord, st state) (treeRecord, error) {
	if current.Baseline && a.version != "" {
		current.Manifest.Version = a.version
	}
	current, err := a.amendTree(current)
	if err != nil || st.Kept == "" {
		return current, err
	}
	kept, err := a.tree(st.Kept)
	if err != nil {
		return current, err
	}
	if err := a.capture(layout, a.lacking(kept)); err != nil {
		return current, err
	}
	_, err = a.amendTree(kept)
	return current, err
}

// amendTree moves the paths that a tree lacks from the scratch tree into it, and rewrites its record.
func (a adopter) amendTree(t treeRecord) (treeRecord, error) {
	dir, added := a.treeDir(t.Image), false
	for _, path := range a.lacking(t) {
		if !exists(a.scratchTree() + path) {
			continue
		}
		added = true
		err := crash.Point("adopt-tree", func() error {
			return errors.Join(os.RemoveAll(dir+path), tree.MakeDirs(filepath.Dir(dir+path)), os.Rename(a.scratchTree()+path, dir+path))
		})
		if err != nil {
			return t, err
		}
	}
	version, from := t.Manifest.Version, t.Manifest.From
	t.Manifest = a.Manifest
	t.Manifest.Version, t.Manifest.From = version, from
	return t, crash.Point("adopt-index", func() error {
		if added {
			if _, err := tree.WriteIndex(dir, a.index(t.Image)); err != nil {
				return err
			}
			if err := tree.Sync(dir); err != nil {
				return err
			}
		}
		return a.writeTree(t)
	})
}
