// Package pack builds service packages. BuildFile is the entry point, for the CLI and for tests:
//
//	err := BuildFile(ctx, "etcd.zip", "etcd.yaml", Options{Key: &key})
//
// Each service's inner tar is sorted, and has an entry for every directory above a file. It holds
// directories (0755), regular files (0755 or 0644) and symbolic links, without owners or times.
//
// The package links xz and zstd decoders, so theseusd must not import it.
package pack

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Options are the optional inputs of a build.
type Options struct {
	Text    []byte             // replaces the manifest file's content; nil reads the file
	Key     *staging.Key       // nil leaves the package unsigned
	Version string             // replaces the manifest's top-level version; "" keeps it
	Notes   []byte             // for operators; nil is none
	Format  archivefile.Format // "" follows the name of the package
	Warn    func(text string)  // may be nil
}

// BuildFile builds a package from a manifest file, and writes it atomically to the file out. The same input
// gives the same bytes.
func BuildFile(ctx context.Context, out, manifestFile string, o Options) error {
	if err := buildFile(ctx, out, manifestFile, o); err != nil {
		if errors.Is(err, ctx.Err()) {
			return err
		}
		return model.Problemf(model.Refused, "build the package: %v", err)
	}
	return nil
}

func buildFile(ctx context.Context, out, manifestFile string, o Options) error {
	if o.Text == nil {
		text, err := textfile.ReadFile(manifestFile, archivefile.ManifestLimit)
		if err != nil {
			return fmt.Errorf("read the manifest: %w", err)
		}
		o.Text = text
	}
	source, err := manifest.ParseChecked(o.Text, o.Version, CheckCommand)
	if err != nil {
		return fmt.Errorf("%s: %w", manifestFile, err)
	}
	if err := archivefile.CheckNotes(o.Notes); o.Notes != nil && err != nil {
		return fmt.Errorf("the notes for operators: %v", err)
	}
	if hasKey(o.Text) {
		return errHoldsKey(manifestFile)
	}
	if hasKey(o.Notes) {
		return errHoldsKey("the file of notes for operators")
	}
	from := &sources{dir: filepath.Dir(manifestFile), archives: map[string]*archive{}, local: newPrivacy()}
	defer from.close()
	var trees []*tree
	for i, s := range source.Services {
		t, err := from.tree(ctx, s, source.Files)
		if err != nil {
			return fmt.Errorf("%s: %w", manifestFile, err)
		}
		if err := t.checkMigrations(s, source.MigrationCommands); err != nil {
			return fmt.Errorf("%s: %w", manifestFile, err)
		}
		source.Services[i].Platform = t.platform
		trees = append(trees, t)
	}
	if err := from.checkPrivacy(); err != nil {
		return err
	}
	for i, t := range trees {
		source.Services[i].Debs = debsOf(t, trees)
		s := source.Services[i]
		warnings, err := hiddenFailures(s)
		if err != nil {
			return err
		}
		for _, text := range append(warnings, debVersionWarning(s)) {
			if text != "" && o.Warn != nil {
				o.Warn(text)
			}
		}
	}
	makeStrict(&source.Manifest)
	if err := checkOutput(out, manifestFile, from, trees); err != nil {
		return err
	}
	if o.Format == "" {
		o.Format = archivefile.FormatFor(out)
	}
	return durable.Write(out, 0o644, func(w io.Writer) error { return write(ctx, w, source.Manifest, trees, o) })
}

func write(ctx context.Context, w io.Writer, m manifest.Manifest, trees []*tree, o Options) error {
	sums := map[string][sha256.Size]byte{}
	for _, t := range trees {
		sums[archivefile.TreeName(t.service)] = t.digest
	}
	to := archivefile.NewPacker(w, o.Format)
	if err := writeProof(to, m.Format(), sums, m.Name+" "+m.Version, o); err != nil {
		return err
	}
	for _, t := range trees {
		if err := t.pack(ctx, to); err != nil {
			return err
		}
	}
	return to.Close()
}

// writeProof writes the manifest, the signed checksums and the notes. They come first, so that a receiver can
// refuse the package early. sums holds the checksums of the other files, and writeProof adds its own.
func writeProof(to archivefile.Packer, manifestText []byte, sums map[string][sha256.Size]byte, comment string, o Options) error {
	small := map[string][]byte{archivefile.ManifestName: manifestText}
	if o.Notes != nil {
		small[archivefile.NotesName] = o.Notes
	}
	for name, text := range small {
		sums[name] = sha256.Sum256(text)
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		small[archivefile.SumsName] = fmt.Appendf(small[archivefile.SumsName], "%x  %s\n", sums[name], name)
	}
	if o.Key != nil {
		small[archivefile.SignatureName] = o.Key.SignDocument(small[archivefile.SumsName], comment)
	}
	for _, name := range []string{archivefile.ManifestName, archivefile.SumsName, archivefile.SignatureName, archivefile.NotesName} {
		if err := writeSmall(to, name, small[name]); err != nil {
			return err
		}
	}
	return nil
}

func writeSmall(to archivefile.Packer, name string, text []byte) error {
	if text == nil {
		return nil
	}
	if err := archivefile.Fits(name, int64(len(text))); err != nil {
		return err
	}
	w, err := to.Create(name, 0o644, int64(len(text)))
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}

// checkOutput returns an error if the package would be too large for members to accept, or would overwrite
// one of its inputs.
func checkOutput(out, manifestFile string, from *sources, trees []*tree) error {
	existing, _ := os.Stat(out)
	isOut := func(file string) bool {
		if existing == nil || file == "" {
			return false
		}
		info, err := os.Stat(file)
		return err == nil && os.SameFile(info, existing)
	}
	input := isOut(manifestFile) || slices.ContainsFunc(slices.Collect(maps.Keys(from.archives)), isOut)
	var size int64
	for _, t := range trees {
		size += t.size
		for _, n := range t.nodes {
			input = input || isOut(n.file)
		}
	}
	switch {
	case input:
		return fmt.Errorf("%s is one of the package's own sources: write the package elsewhere", out)
	case size > maxSize:
		return errTooLarge
	}
	return nil
}
