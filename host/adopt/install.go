package adopt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model/manifest"
)

// This file adopts a service on a host that has none of its files. The package's tree becomes the first one, so the
// host has the same image as those that were upgraded to that package.

// vacant reports whether nothing would be lost at a file's place: it is missing, or an empty directory.
func vacant(file string) bool {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	entries, err := os.ReadDir(file)
	return err == nil && len(entries) == 0 && !disk.IsLink(file)
}

// lacksFiles reports whether the host has no files of a service, except from an interrupted installation.
func lacksFiles(s records.Service, paths []string) bool {
	earlier, _ := s.ReadAdoption() // Plan.earlier reports a damaged record
	if earlier.Format != 0 && !earlier.Installs {
		return false
	}
	return !slices.ContainsFunc(paths, func(path string) bool { return !vacant(s.Root+path) && !s.Linked(path) })
}

// belongsHere reports whether a service without files is meant for this host. The services of one package may run
// on different hosts. A unit shows which; without units, only a host that has none of the services gets them all.
func belongsHere(ctx context.Context, root string, m manifest.Manifest, block manifest.Service) bool {
	if len(m.Services) == 1 {
		return true
	}
	if block.Unit != "" {
		_, err := unit.Unit{Name: block.Unit, Timeout: time.Minute}.User(ctx) // it fails unless the unit is loaded
		return err == nil
	}
	return !slices.ContainsFunc(m.Services, func(other manifest.Service) bool {
		return !lacksFiles(records.Service{Root: root, Name: other.Name}, other.Paths)
	})
}

// checkInstall returns an error if the package's files could not run on this host.
func (p Plan) checkInstall(ctx context.Context) (err error) {
	s, m := p.service, p.Manifest
	if err := deploy.CheckRelations(ctx, s, m.Debs); err != nil || m.Unit == "" {
		return err
	}
	h := deploy.Adoptee{Root: s.Root, Trees: records.TreesDir + "/" + s.Name, Paths: m.Paths, Package: p.contents}
	if h.Unit, _, err = describeUnit(ctx, m.Unit); err != nil {
		return host.Refused("%s: %v", s.Name, err)
	}
	return h.CheckNew()
}

// confirmInstall drops the plan to install if the service runs. Its files are then adopted as they are, if it has any.
func (a *adopter) confirmInstall(ctx context.Context) error {
	runs := a.healthy && a.version != ""
	if name := a.Manifest.Unit; name != "" {
		now, err := unit.Unit{Name: name, Timeout: time.Minute}.State(ctx)
		if err != nil {
			return err
		}
		runs = now.Active
	}
	if runs && len(a.Absent) == len(a.Manifest.Paths) {
		return host.Refused("%s runs, but is not installed at these paths: %s does not exist. "+
			"Correct the manifest's files field; or stop the service, and adopt again to install the package's files",
			a.Name, a.Root+a.Absent[0])
	}
	a.Installs = !runs
	return nil
}

// install performs the steps of an installation that undo can reverse.
func (a *adopter) install(ctx context.Context, st records.State) (done Adopted, err error) {
	a.record.Installs = true
	if err := deploy.NewScratch(a.Service); err != nil {
		return done, err
	}
	if a.record.Links, err = a.unpack(ctx, deploy.ScratchTree(a.Service)); err != nil {
		return done, err
	}
	holds, err := planHolds(ctx, a.Service, &a.record)
	if err != nil {
		return done, err
	}
	if err := a.writeRecord(); err != nil {
		return done, err
	}
	if err := a.recordPackaged(records.Tree{}); err != nil {
		return done, err
	}
	if err := a.commitPackaged(st); err != nil {
		return done, err
	}
	t := a.packaged
	done = Adopted{Version: t.Manifest.Version, Image: t.Image, Installed: true, Notes: a.linkNotes(a.record.Links)}
	if err := a.linkPaths(); err != nil {
		return done, err
	}
	for _, path := range a.swapped {
		if spare := records.Spare(a.Root + path); !disk.IsLink(spare) && !vacant(spare) {
			return done, host.Refused("%s was not installed, because %s has appeared meanwhile: move it away, or start "+
				"the service and adopt it again", a.Name, a.Root+path)
		}
	}
	// The check may need configuration that the host gets later, so its failure stops nothing.
	if o := a.runner.Run(ctx, t.Manifest, manifest.Check, "THESEUS_NEW="+a.TreeDir(t.Image)); o.Failure != "" {
		done.Notes = append(done.Notes, "warning: the service may not start: "+o.Failure)
	}
	if err := crash.Point("adopt-hold", func() error { return holds.apply(ctx) }); err != nil {
		return done, err
	}
	done.Notes = append(done.Notes, holds.notes...)
	return done, ctx.Err()
}

// commitPackaged makes the scratch tree, which holds the package's files, the current one.
func (a adopter) commitPackaged(st records.State) error {
	before, _ := a.ReadCurrent() // only an interrupted installation has one
	image := a.packaged.Image
	if _, err := tree.WriteIndex(deploy.ScratchTree(a.Service), deploy.ScratchIndex(a.Service)); err != nil {
		return err
	}
	if err := crash.Point("adopt-tree", func() error { return deploy.Commit(a.Service, image) }); err != nil {
		return err
	}
	if err := crash.Point("adopt-index", func() error { return a.WriteTree(a.packaged) }); err != nil {
		return err
	}
	if err := disk.WriteJSON(a.File(records.StateFile), st.Keeping("")); err != nil {
		return err
	}
	if err := crash.Point("adopt-current", func() error { return a.SetCurrent(image) }); err != nil {
		return err
	}
	if before.Image == "" || before.Image == image {
		return nil
	}
	return deploy.Forget(a.Service, before.Image)
}

// dropVacated removes the empty directory that a link has replaced, if there was one.
func dropVacated(s records.Service, path string) error {
	err := os.Remove(records.Spare(s.Root + path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the former %s: %w", s.Root+path, err)
	}
	return nil
}
