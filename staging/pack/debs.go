package pack

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// debFile is a .deb file that goes into the package.
type debFile struct {
	path   string
	size   int64
	digest [sha256.Size]byte
}

// BuildDebs builds a package that patches hosts from the .deb files in dir, atomically. It is always a zip,
// because debs are compressed already.
func BuildDebs(ctx context.Context, out, dir string, o Options) error {
	err := buildDebs(ctx, out, dir, o)
	if err != nil && !errors.Is(err, ctx.Err()) {
		return model.Problemf(model.Refused, "build the package: %v", err)
	}
	return err
}

// CheckDebsOptions returns an error if BuildDebs would refuse out or o.
func CheckDebsOptions(out string, o Options) error {
	if o.Format == archivefile.TarGz || strings.HasSuffix(out, ".deb") {
		return errors.New("a package of debs is a zip: give it a name such as patches.zip")
	}
	if err := archivefile.CheckNotes(o.Notes); o.Notes != nil && err != nil {
		return fmt.Errorf("the notes for operators: %v", err)
	}
	return nil
}

func buildDebs(ctx context.Context, out, dir string, o Options) error {
	if err := CheckDebsOptions(out, o); err != nil {
		return err
	}
	debs, err := readDebs(ctx, dir)
	if err != nil {
		return err
	}
	sums := map[string][sha256.Size]byte{}
	for name, d := range debs {
		sums[name] = d.digest
	}
	return durable.Write(out, 0o644, func(w io.Writer) error {
		to := archivefile.NewPacker(w, archivefile.Zip)
		if err := writeProof(to, []byte(archivefile.DebsManifest), sums, model.Counted(len(debs), "deb"), o); err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(debs)) {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := debs[name].pack(to, name); err != nil {
				return err
			}
		}
		return to.Close()
	})
}

// readDebs returns the debs in dir by their names in the package.
func readDebs(ctx context.Context, dir string) (map[string]debFile, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("--debs: %w", err)
	}
	all, limits := map[string]debFile{}, archivefile.DefaultLimits()
	var size int64
	for _, e := range entries {
		if !strings.EqualFold(filepath.Ext(e.Name()), ".deb") || strings.HasPrefix(e.Name(), "._") { // macOS keeps file attributes in "._" files
			continue
		}
		path := filepath.Join(dir, e.Name())
		name, d, err := readDeb(path)
		if err != nil {
			return nil, fmt.Errorf("%s is not a complete deb (%v): download it again, or remove it", path, err)
		}
		other, twice := all[name]
		if twice && other.digest != d.digest {
			return nil, fmt.Errorf("%s and %s are different builds of one version: remove one", other.path, path)
		} else if !twice {
			all[name], size = d, size+d.size
		}
		if size > limits.Size-archivefile.SumsLimit || len(all) > limits.Entries-4 {
			return nil, fmt.Errorf("a package holds at most %d MiB in %d files: split %s into two patches", limits.Size>>20, limits.Entries, dir)
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s holds no .deb file: fill it with `apt-get download`", dir)
	}
	return all, nil
}

// readDeb reads a .deb file, and derives its name in the package from its control file.
func readDeb(path string) (name string, d debFile, err error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return "", d, cmp.Or(err, errors.New("it is not a regular file"))
	}
	f, err := os.Open(path)
	if err != nil {
		return "", d, err
	}
	defer f.Close()
	hash := sha256.New()
	in := bufio.NewReaderSize(io.TeeReader(f, hash), 64<<10)
	if magic, _ := in.Peek(len(arMagic)); string(magic) != arMagic {
		return "", d, fmt.Errorf("it begins with %q instead of a deb's header", magic)
	}
	control, data, _, err := findDebData(in)
	if err != nil {
		return "", d, err
	}
	if _, err := io.CopyN(io.Discard, data, data.N); err != nil {
		return "", d, fmt.Errorf("it is truncated: %w", err)
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return "", d, err
	}
	name = archivefile.DebsDir + strings.Join([]string{control.Name, strings.ReplaceAll(control.Version, ":", "_"), control.Arch}, "_") + ".deb"
	if _, valid := archivefile.DebFile(name); !valid || control.Arch == "" || archivefile.Misnamed(name) != "" {
		return "", d, fmt.Errorf("its version or architecture is not valid: %.80q, %.80q", control.Version, control.Arch)
	}
	size, err := f.Seek(0, io.SeekCurrent)
	return name, debFile{path, size, [sha256.Size]byte(hash.Sum(nil))}, err
}

func (d debFile) pack(to archivefile.Packer, name string) error {
	f, err := os.Open(d.path)
	if err != nil {
		return err
	}
	defer f.Close()
	w, err := to.Create(name, 0o644, d.size)
	if err != nil {
		return err
	}
	hash := sha256.New()
	if _, err := io.Copy(io.MultiWriter(w, hash), f); err != nil {
		return err
	}
	if [sha256.Size]byte(hash.Sum(nil)) != d.digest {
		return fmt.Errorf("%s changed during the build: try again", d.path)
	}
	return nil
}
