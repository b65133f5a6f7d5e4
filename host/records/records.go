// Package records reads and writes a host's records of its adopted and registered services. It runs no command of theirs.
package records

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// Where a host keeps the files about its services, relative to Config.Root.
const (
	TreesDir   = "/usr/lib/theseus-services"
	EnvDir     = "/etc/theseus/services"
	BackupsDir = "/var/backups/theseus-services"
)

// The files in a service's directory. Beside them, each tree DIGEST has DIGEST.index and DIGEST.json.
const (
	AdoptionFile = "adoption.json"
	StateFile    = "state.json"
	OwnersFile   = "owners.json"    // the adopted files by the distribution's package
	KeyListsFile = "key-lists.json" // the signed key lists that were followed
	CurrentLink  = "current"
	switchLock   = "switch.lock"  // held while the link "current" or the state changes
	installLock  = "install.lock" // held while trees are added or deleted
	ScratchDir   = ".new"         // incomplete trees; guarded by installLock
)

// Format is the version of the records. A reader ignores fields that it does not know.
const Format = 1

// Adoption records what the operator allowed Theseus to manage. Only adopt and release write it.
type Adoption struct {
	Format int      `json:"format"`
	Paths  []string `json:"paths"`
	Unit   string   `json:"unit,omitempty"`
	User   string   `json:"user,omitempty"` // the manifest's user field
	RunAs  string   `json:"runAs"`          // who runs the commands: a name or a number
	Keys   []string `json:"keys,omitempty"` // pinned public keys
	// OwnKeys says that Keys were named for this service, and are not just the cluster's.
	OwnKeys bool `json:"ownKeys,omitempty"`
	// Links are the installed symlinks that point outside the adopted paths, by host path.
	Links map[string]string `json:"links,omitempty"`
	Holds []string          `json:"holds,omitempty"` // packages that the adoption put on hold
	// Retained are the trees that a new adoption replaced without a restart, so the service may still run
	// from them. They are kept while that adoption's tree is current.
	Retained []string `json:"retained,omitempty"`

	Unfinished string   `json:"unfinished,omitempty"` // "adopt" or "release", while one is under way
	Adding     []string `json:"adding,omitempty"`     // paths that an unfinished adoption adds to the existing trees
	Installs   bool     `json:"installs,omitempty"`   // an unfinished adoption takes all files from its package
	PID        int      `json:"pid,omitempty"`        // process that runs a first adoption or a release; while it runs, the service is not listed
}

// State is the history of switches. The link "current" says which tree is in use.
type State struct {
	Kept       string    `json:"kept,omitempty"`
	Superseded []string  `json:"superseded,omitempty"` // images that were once kept for rollback
	Returned   bool      `json:"returned,omitempty"`   // Kept is a later release than the current tree
	Intent     *Intent   `json:"intent,omitempty"`
	Failure    string    `json:"failure,omitempty"` // of the last switch
	Killed     string    `json:"killed,omitempty"`  // see Service
	Began      time.Time `json:"began,omitzero"`    // when the last switch began, or started the service if it got that far
	Boot       string    `json:"boot,omitempty"`    // the host's boot ID at that time
	// Companions are the other units that the last switch stopped, or is about to stop.
	Companions []unit.Companion `json:"companions,omitempty"`
	Stopped    bool             `json:"stopped,omitempty"` // stopped by System.Stop, and not started since
	// Origin is the image that ran before the last outage. An undo may lead back to it even after a corrected package.
	Origin string `json:"origin,omitempty"`
	// Stray is set if the last hold was not that of an outage, so that there is no version to go back to.
	Stray bool `json:"stray,omitempty"`
	// Members are the units that the last outage has held.
	Members unit.Members `json:"members,omitzero"`
	Stop    Stop         `json:"stop,omitzero"`
}

// Stop is the last stop of an outage that has left no process.
type Stop struct {
	ID   string `json:"id,omitempty"` // see host.Result.Stop
	Boot string `json:"boot,omitempty"`
	unit.Standstill
	// Ended replaces the other fields once something may have been started, and says why.
	Ended string `json:"ended,omitempty"`
}

// Intent is a switch that has begun.
type Intent struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Back   bool   `json:"back,omitempty"`
	Member string `json:"member,omitempty"` // for a helper that resumes the switch on its own
	// Return is set if To is an earlier release, and Leave if the switch takes such a return back.
	Return bool `json:"return,omitempty"`
	Leave  bool `json:"leave,omitempty"`
}

// Tree describes a tree. It is written last, so a tree without it is incomplete.
type Tree struct {
	Image      string           `json:"image"`
	Baseline   bool             `json:"baseline,omitempty"` // the tree is a copy of the files that were installed at adoption
	Manifest   manifest.Service `json:"manifest"`
	Registered bool             `json:"-"`             // the record represents a registered service, which has no tree
	Debs       manifest.Debs    `json:"debs,omitzero"` // the Debian packages that the files come from, if known
	// Along has the images of the package's other services, by name.
	Along map[string]string `json:"along,omitempty"`
	// Signers are the trusted keys that had signed its package. A tree from before release 1.8 has none.
	Signers []string `json:"signers,omitempty"`
}

// Service is the directory of one service.
type Service struct{ Root, Name string }

var (
	ValidName  = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9_.@-]{0,127}$`)
	ValidImage = lazyregexp.New(`^sha256:[0-9a-f]{64}$`)
)

func (s Service) Dir() string             { return s.Root + TreesDir + "/" + s.Name }
func (s Service) File(name string) string { return s.Dir() + "/" + name }
func (s Service) EnvFile() string         { return s.Root + EnvDir + "/" + s.Name + ".env" }

func (s Service) TreeDir(image string) string { return s.File(strings.TrimPrefix(image, "sha256:")) }
func (s Service) Index(image string) string   { return s.TreeDir(image) + ".index" }

// ServicesBelow returns the services that have a directory or a registration, by name.
func ServicesBelow(root string) (all []Service, err error) {
	entries, err := os.ReadDir(root + TreesDir)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	names, listErr := registeredNames(root)
	for _, e := range entries {
		if e.IsDir() && ValidName.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		all = append(all, Service{root, name})
	}
	return all, cmp.Or(err, listErr)
}

// ReadAdoption reads the adoption's record. The error is model.NotFound if there is none.
func (s Service) ReadAdoption() (Adoption, error) {
	if !ValidName.MatchString(s.Name) {
		return Adoption{}, model.Problemf(model.NotFound, "%.64q is not the name of a service", s.Name)
	}
	a, err := disk.ReadJSON[Adoption](s.File(AdoptionFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return a, model.Problemf(model.NotFound, "the service %s is not adopted on this host: run `theseus service adopt PACKAGE%s` on it", s.Name, s.RootFlag())
	case err == nil && a.Format != Format:
		return a, host.Refused("%s is in format %d, but this program reads format %d: install the release of Theseus that adopted the service", s.File(AdoptionFile), a.Format, Format)
	}
	return a, err
}

// ReadFinished reads the record of a finished adoption.
func (s Service) ReadFinished() (Adoption, error) {
	a, err := s.ReadAdoption()
	if err == nil && a.Unfinished != "" {
		err = host.Refused("%s", s.DescribeUnfinished(a))
	}
	return a, err
}

func (s Service) DescribeUnfinished(a Adoption) string {
	if a.Unfinished == "release" {
		return fmt.Sprintf("the release of %s has not finished: run `theseus service release %[1]s%s` on this host again", s.Name, s.RootFlag())
	}
	return fmt.Sprintf("the adoption of %s has not finished: %s", s.Name, s.AdoptAgain())
}

func (s Service) AdoptAgain() string {
	return "run `theseus service adopt PACKAGE" + s.RootFlag() + "` on this host again"
}

func (s Service) RootFlag() string {
	if s.Root == "" {
		return ""
	}
	return " --root " + shellword.Quote(s.Root)
}

// Tree reads the record of a complete tree.
func (s Service) Tree(image string) (Tree, error) {
	if image == s.registeredImage() {
		return s.ReadRegistration()
	}
	if !ValidImage.MatchString(image) {
		return Tree{}, host.Refused("%.80q is not an image of the form sha256:<hex>", image)
	}
	t, err := disk.ReadJSON[Tree](s.TreeDir(image) + ".json")
	if errors.Is(err, fs.ErrNotExist) {
		return t, model.Problemf(model.NotFound, "the tree %s of %s is not installed on this host: stage its package again", image, s.Name)
	}
	if err == nil {
		err = t.Manifest.ExtractDebs() // protocol level 7 leaves the Debs in the running-version command
	}
	if !t.Baseline && len(t.Debs.Own) == 0 {
		t.Debs = t.Manifest.Debs
	}
	return t, err
}

func (s Service) WriteTree(t Tree) error { return disk.WriteJSON(s.TreeDir(t.Image)+".json", t) }

// Installed returns the images of the complete trees, sorted.
func (s Service) Installed() (images []string, err error) {
	if s.IsRegistered() {
		return []string{s.registeredImage()}, nil
	}
	entries, err := os.ReadDir(s.Dir())
	for _, e := range entries {
		if digest, cut := strings.CutSuffix(e.Name(), ".json"); cut && ValidImage.MatchString("sha256:"+digest) {
			images = append(images, "sha256:"+digest)
		}
	}
	return images, err
}

// ReadCurrent reads the record of the tree in use.
func (s Service) ReadCurrent() (Tree, error) {
	digest, err := os.Readlink(s.File(CurrentLink))
	if err == nil {
		var t Tree
		if t, err = s.Tree("sha256:" + digest); model.KindOf(err) == "" {
			return t, err
		}
	}
	return Tree{}, host.Refused("%s does not lead to a tree of %s: install the service's files, and %s", s.File(CurrentLink), s.Name, s.AdoptAgain())
}

// SetCurrent atomically and durably points the link "current" at a tree.
func (s Service) SetCurrent(image string) error {
	next := s.File("." + CurrentLink)
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	if err := os.Symlink(strings.TrimPrefix(image, "sha256:"), next); err != nil {
		return err
	}
	return durable.Rename(next, s.File(CurrentLink))
}

// View is the records of a service at one moment.
type View struct {
	Adoption
	State
	Current Tree
}

// View reads the records of a registration or a finished adoption.
func (s Service) View() (v View, err error) {
	if s.IsRegistered() {
		return s.registeredView()
	}
	if v.Adoption, err = s.ReadFinished(); err != nil {
		return v, err
	}
	// Read the link before the state. A switch records its intent before it changes the link, so the state
	// that is read next accounts for the link.
	if v.Current, err = s.ReadCurrent(); err != nil {
		return v, err
	}
	v.State, err = disk.ReadOptional[State](s.File(StateFile))
	v.State = v.State.At(v.Current.Image)
	return v, err
}

// At returns the state that applies while the link "current" points at the given image. That image may be the
// target of an unfinished switch.
func (st State) At(current string) State {
	switch in := st.Intent; {
	case in == nil || in.To != current || in.From == in.To:
	case in.Back && !in.Leave:
		st.Kept = ""
	default:
		st = st.Keeping(in.From)
		st.Returned = in.Return
	}
	return st
}

// Keeping returns the state with image as the tree kept for rollback. The previously kept tree is marked as
// superseded.
func (st State) Keeping(image string) State {
	if st.Kept != "" && st.Kept != image && !slices.Contains(st.Superseded, st.Kept) {
		st.Superseded = append(slices.Clone(st.Superseded), st.Kept)
	}
	st.Kept, st.Returned = image, false
	return st
}

// admits returns an error if a manifest asks for something that the adoption does not cover.
func (s Service) admits(a Adoption, m manifest.Service) error {
	adopt := "to allow that, run `theseus service adopt PACKAGE" + s.RootFlag() + "` with this package on this host"
	for _, path := range m.Paths {
		if !slices.Contains(a.Paths, path) {
			return host.Refused("%s %s names the path %s, which was not adopted: %s", s.Name, m.Version, path, adopt)
		}
	}
	if err := s.Covers(a, m); err != nil {
		return err
	}
	for _, field := range [][3]string{{"unit", m.Unit, a.Unit}, {"user", m.User, a.User}} {
		if field[1] != field[2] {
			return host.Refused("%s %s has the %s %s, but the service was adopted with %s: %s", s.Name, m.Version, field[0], cmp.Or(field[1], "(none)"), cmp.Or(field[2], "(none)"), adopt)
		}
	}
	return nil
}

// Covers returns an error if a manifest lacks an adopted path, whose link would then dangle.
func (s Service) Covers(a Adoption, m manifest.Service) error {
	for _, path := range a.Paths {
		if !slices.Contains(m.Paths, path) {
			return host.Refused("%s %s lacks the adopted path %s: add it to the manifest's files field, or run `theseus service release %[1]s%[4]s` and adopt this package", s.Name, m.Version, path, s.RootFlag())
		}
	}
	return nil
}

// MayFollow returns an error unless a tree is a valid upgrade from the current one.
func (s Service) MayFollow(v View, image string, m manifest.Service) error {
	if err := s.admits(v.Adoption, m); err != nil {
		return err
	}
	if err := manifest.MayFollow(m.Version, m.From, v.Current.Manifest.Version); err != nil {
		return host.Refused("%s: %v", s.Name, err)
	}
	if slices.Contains(v.Superseded, image) && manifest.SameVersion(m.Version, v.Current.Manifest.Version) {
		return host.Refused("this build of %s %s ran on this host before and was superseded: to return to its files, "+
			"change the manifest (its timeout, for instance) and build a new package", s.Name, m.Version)
	}
	return nil
}

// Reachable returns the record of an installed tree that the service may switch to: the current tree, the
// tree kept for rollback, or an upgrade.
func (s Service) Reachable(v View, image string) (Tree, error) {
	t, err := s.Tree(image)
	switch {
	case err != nil || image == v.Current.Image:
		return t, err
	case image == v.Kept:
		return t, s.admits(v.Adoption, t.Manifest)
	}
	if err := s.MayFollow(v, image, t.Manifest); err != nil {
		return t, err
	}
	return t, s.KeepsTypes(v, s.TreeDir(image), t.Manifest)
}

// KeepsTypes refuses the tree in dir if it turns an adopted directory into a file, or the reverse. No unit could
// start from it.
func (s Service) KeepsTypes(v View, dir string, m manifest.Service) error {
	for _, path := range m.Paths {
		now, next := s.TreeDir(v.Current.Image)+path, dir+path
		if !disk.Exists(now) || disk.IsLink(now) || disk.IsDir(now) == disk.IsDir(next) {
			continue
		}
		if disk.IsDir(now) {
			return host.Refused("%s %s has a file at %s, where this host has a directory: if its source is an archive, "+
				"unpack that, name the directory in the manifest, and build the package again", s.Name, m.Version, path)
		}
		// An earlier release may have replaced the directory. The corrected package must be able to follow.
		repairs := v.Kept != "" && disk.IsDir(s.TreeDir(v.Kept)+path)
		if !repairs {
			return host.Refused("%s %s has a directory at %s, where this host has a file: name a file as its source, "+
				"as in ARCHIVE:PATH, and build the package again", s.Name, m.Version, path)
		}
	}
	return nil
}

func (s Service) Backups() string { return s.Root + BackupsDir + "/" + s.Name }

// Owners returns the adopted files by package, and the sorted names of the packages that were adopted.
func (s Service) Owners(a Adoption) (files map[string][]string, names []string, err error) {
	files, err = disk.ReadOptional[map[string][]string](s.File(OwnersFile))
	names = slices.AppendSeq(slices.Clone(a.Holds), maps.Keys(files))
	slices.Sort(names)
	return files, slices.Compact(names), err
}

// DebNamed returns the tree's Debian package with that name.
func (t Tree) DebNamed(name string) (deb.Package, bool) {
	i := slices.IndexFunc(t.Debs.Own, func(p deb.Package) bool { return p.Name == name })
	if i < 0 {
		return deb.Package{}, false
	}
	return t.Debs.Own[i], true
}

// The steps of a switch for a service that systemd runs.

func UnitOf(m manifest.Service) unit.Unit { return unit.Unit{Name: m.Unit, Timeout: m.Timeout} }

// DataHold returns the hold by which an outage keeps the service from starting.
func (s Service) DataHold() unit.DataHold { return unit.DataHold{Service: s.Name} }

// Held reports whether an outage keeps the service from starting.
func (s Service) Held(a Adoption) bool { return a.Unit != "" && s.DataHold().Has(a.Unit) }

// RefuseHeld returns an error while an outage keeps the service from starting.
func (s Service) RefuseHeld(a Adoption) error {
	if !s.Held(a) {
		return nil
	}
	return s.heldError()
}

// RefuseAnyHold is RefuseHeld for any unit of the service, as while its first instance is tried.
func (s Service) RefuseAnyHold() error {
	if s.Root != "" || !s.DataHold().Has("*") {
		return nil
	}
	return s.heldError()
}

func (s Service) heldError() error {
	return host.Refused("%s is kept stopped, because its data may not fit its version: `theseus status` shows the next step; "+
		"if the cluster is gone, restore the data, delete %s and run `systemctl daemon-reload`", s.Name, s.DataHold().File("*"))
}

// BootID identifies this boot of the host.
func BootID() string {
	raw, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // if it is unreadable, reboots go undetected
	return strings.TrimSpace(string(raw))
}
