package self

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model/release"
)

// planUnits replaces the units that `theseus setup` has written. One with local changes gets the new text beside it.
func (h Helper) planUnits(plan *Plan, units map[string]string) error {
	for i, path := range slices.Sorted(maps.Keys(units)) {
		before, known := h.Units[path]
		to := h.Root + path
		present := disk.ReadText(to)
		switch {
		case units[path] == before, units[path] == present:
			continue
		case !disk.Exists(to) && (known || plan.Manager != ""):
			continue
		case present != before, disk.IsLink(to):
			to += NewSuffix
		}
		if err := disk.CheckProtected(h.Root, to); err != nil {
			return err
		}
		from := "unit." + strconv.Itoa(i)
		if err := durable.WriteBytes(h.file(from), 0o600, []byte(units[path])); err != nil {
			return err
		}
		plan.Copies = append(plan.Copies, Copy{From: from, To: to, Mode: 0o644})
	}
	return nil
}

// planPrograms replaces each older CLI that is root's alone and in no package, and last such a helper.
func (h Helper) planPrograms(ctx context.Context, plan *Plan) error {
	for _, path := range CLIs {
		path = h.Root + path
		if !disk.Exists(path) || disk.IsLink(path) || disk.CheckProtected(h.Root, path) != nil {
			continue // the member reports such a CLI if it is older
		}
		version, err := VersionOf(path)
		if err != nil {
			return err
		}
		if !release.OlderTheseus(version, plan.Version) {
			continue
		}
		manager, err := owner(ctx, path)
		if err != nil {
			return err
		}
		if manager == "" {
			plan.Copies = append(plan.Copies, Copy{From: newCLI, To: path, Mode: 0o755})
		}
	}
	if plan.Manager == "" {
		plan.Copies = append(plan.Copies, Copy{From: newHelper, To: h.helperFile(), Mode: 0o755})
	}
	return nil
}

func copyFile(from, to string, mode os.FileMode) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	return write(to, mode, source)
}

func write(path string, mode os.FileMode, content io.Reader) error {
	err := durable.Write(path, mode, func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
