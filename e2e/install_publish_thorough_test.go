//go:build thorough

package e2e

import (
	"archive/zip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/model/release"
)

// The same binaries give the same release files, regardless of path and file times. TestPublish_Reproducible checks
// that the binaries are reproducible.
func TestPublish_ReproducibleAndSigned(t *testing.T) {
	t.Parallel()
	first, again := published(t, "077", "LC_ALL=C"), published(t, "022", "LC_ALL=C.UTF-8")
	sums := must[[]byte](t)(os.ReadFile(filepath.Join(first, "SHA256SUMS")))
	if diff := cmp.Diff(string(sums), string(must[[]byte](t)(os.ReadFile(filepath.Join(again, "SHA256SUMS"))))); diff != "" {
		t.Errorf("the second build has different files: %s", diff)
	}
	copyOf(t, filepath.Join(again, "SHA256SUMS.minisig"), filepath.Join(first, "SHA256SUMS.minisig"))

	checkPlatformPackage(t, first, string(sums))

	// The release must include the documentation, because error messages name its pages and users may not
	// have the source.
	name := "theseus-1.0.0-" + strings.ReplaceAll(lab.Platform(), "/", "-")
	unpacked := t.TempDir()
	_, err := lab.Output(testContext(t), unpacked, os.Environ(), "tar", "-xzf", filepath.Join(first, name+".tar.gz"))
	check(t, err)
	check(t, linked(filepath.Join(unpacked, name)))

	check(t, os.Symlink(key(t, "release")+".pub", filepath.Join(first, "release.key.pub")))
	check(t, os.Symlink(filepath.Join(builder.Root(), "docs"), filepath.Join(first, "docs")))
	for _, d := range onReleases {
		paste(t, first, []string{"PATH=" + binaries(t, v100) + ":" + os.Getenv("PATH")}, filepath.Join("docs", d.name), d.before, "sh", "-euv")
	}
}

// checkPlatformPackage requires a signed package with the same files as the full zip of one platform, in fewer bytes.
func checkPlatformPackage(t *testing.T, dir, sums string) {
	t.Helper()
	name, full := lab.PlatformPackage(v100.Version), "theseus-"+v100.Version+".zip"
	wantWords(t, sums, name)
	must[string](t)(lab.Output(testContext(t), dir, nil, cli(t), "package", "verify", name, "--trusted-key", key(t, "release")+".pub"))
	read := func(name string) (files []string, packed uint64) {
		z := must[*zip.ReadCloser](t)(zip.OpenReader(filepath.Join(dir, name)))
		defer z.Close()
		for _, f := range z.File {
			files = append(files, f.Name)
			packed += f.CompressedSize64
		}
		return files, packed
	}
	got, size := read(name)
	want, fullSize := read(full)
	if !slices.Equal(got, want) || size >= fullSize {
		t.Errorf("%s has %q in %d bytes, and %s has %q in %d", name, got, size, full, want, fullSize)
	}
}

// published returns a directory with the release files of 1.0.0.
func published(t *testing.T, umask string, env ...string) (dir string) {
	t.Helper()
	bin := t.TempDir()
	// Scripts with the programs' version stamps replace the programs, which would take minutes to compress.
	for _, name := range []string{"theseus", "theseusd"} {
		script := "#!/bin/sh\n# " + release.StampText(name, v100.Version) + "\nexec " + binaries(t, v100) + "/" + name + " \"$@\"\n"
		script += strings.Repeat("# filler\n", 1000)
		check(t, localrun.WriteProgram(filepath.Join(bin, name), strings.NewReader(script)))
	}
	const publish = `umask "$0"; exec make --no-print-directory publish SBOM= "$@"` // the scripts have no modules to list
	_, err := lab.Output(testContext(t), builder.Root(), append(os.Environ(), env...), "sh", "-c", publish,
		umask, "VERSION="+v100.Version, "BIN="+bin, "KEY="+key(t, "release"))
	check(t, err)
	return filepath.Join(bin, "release")
}
