package binary

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// imageOfText returns the image of a file that contains text.
func imageOfText(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return image(t, path)
}

func openText(text string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }
}

// replaceCLI replaces the CLI with text, as part of upgrade u1.
func replaceCLI(t *testing.T, c *CLI, text string) {
	t.Helper()
	if err := c.Replace(context.Background(), imageOfText(t, text), "u1", openText(text)); err != nil {
		t.Fatal(err)
	}
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil || string(raw) != want {
		t.Errorf("%s holds %q, want %q: %v", path, raw, want, err)
	}
}

func TestCLI_ReplaceAndPutBack(t *testing.T) {
	p := newTestDirs(t, nobody)
	path := p.write(t, "theseus", "old")
	chmod(t, path, 0o750)
	setcap(t, bothCaps, path)
	before := must(AttributesOf(path))(t)
	old := string(variantBytes("old"))
	c := NewCLI(path)

	for range 2 {
		replaceCLI(t, c, "new")
	}
	wantContent(t, path, "new")
	wantContent(t, c.at.Previous(), old)
	if got := must(AttributesOf(path))(t); got != before {
		t.Errorf("attributes = %v, want %v", got, before)
	}

	if err := c.PutBack("u2"); err != nil {
		t.Error(err)
	}
	wantContent(t, path, "new") // u2 did not replace it
	for range 2 {
		if err := c.PutBack("u1"); err != nil {
			t.Error(err)
		}
	}
	wantContent(t, path, old)
	if got := must(AttributesOf(path))(t); got != before {
		t.Errorf("attributes after PutBack = %v, want %v", got, before)
	}
	if diff := cmp.Diff([]string{"theseus"}, listing(t, p.bin)); diff != "" {
		t.Error(diff)
	}
}

func must[T any](v T, err error) func(t *testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func TestCLI_InitiallyMissing(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	c := NewCLI(filepath.Join(p.bin, "theseus"))
	replaceCLI(t, c, "new")
	if info, err := os.Stat(c.at.Executable); err != nil || info.Mode() != 0o755 {
		t.Errorf("stat = %v, %v", info, err)
	}
	if err := c.PutBack("u1"); err != nil {
		t.Error(err)
	}
	if left := listing(t, p.bin); len(left) != 0 {
		t.Errorf("leftover files: %v", left)
	}
}

func TestCLI_AlreadyCurrent(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	c := NewCLI(p.write(t, "theseus", "old"))
	open := func() (io.ReadCloser, error) { return nil, errors.New("it was opened") }
	if err := c.Replace(context.Background(), image(t, c.at.Executable), "u1", open); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff([]string{"theseus"}, listing(t, p.bin)); diff != "" {
		t.Error(diff)
	}
}

// PutBack leaves a CLI that was replaced externally.
func TestCLI_ReplacedExternally(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	c := NewCLI(p.write(t, "theseus", "old"))
	replaceCLI(t, c, "new")
	p.write(t, "theseus", "other")
	if err := c.PutBack("u1"); err != nil {
		t.Error(err)
	}
	wantContent(t, c.at.Executable, string(variantBytes("other")))
}

func TestCLI_WrongDigest(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	o := &Own{Path: p.put(t, "theseusd", "good 1", ""), CLI: NewCLI(p.write(t, "theseus", "old"))}
	o.Image = image(t, o.Path)
	before := listing(t, p.bin)
	err := o.CLI.Replace(context.Background(), imageOfText(t, "new"), "u1", openText("spoilt"))
	if err == nil {
		t.Fatal("Replace accepted the wrong digest")
	}
	if !o.CLI.Settle(err) || o.CLI.Settle(err) || o.CLI.Due() {
		t.Error("the same error was reported twice, or is retried without a delay")
	}
	if issues := o.Issues(); len(issues) != 1 || !strings.Contains(issues[0], o.CLI.at.Executable) {
		t.Errorf("issues = %q", issues)
	}
	wantContent(t, o.CLI.at.Executable, string(variantBytes("old")))
	if diff := cmp.Diff(before, listing(t, p.bin)); diff != "" {
		t.Error(diff)
	}
	o.CLI.Settle(nil)
	if issues := o.Issues(); issues != nil || !o.CLI.Due() {
		t.Errorf("issues remain: %q", issues)
	}
}

// After a kill, the next process finishes the replacement and removes the temporary files.
func TestCLI_ResumeAfterKill(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	c := NewCLI(p.write(t, "theseus", "old"))
	old, to := image(t, c.at.Executable), imageOfText(t, "new")
	for _, what := range []string{"part-1", "part-previous"} {
		if err := os.WriteFile(c.at.Path(what), []byte("half"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.at.Write("replaced", replacement{SidecarVersion, "u1", old, to}); err != nil { // killed before the rename
		t.Fatal(err)
	}
	replaceCLI(t, c, "new")
	wantContent(t, c.at.Executable, "new")
	wantContent(t, c.at.Previous(), string(variantBytes("old")))
	if err := c.Forget(); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"theseus"}, listing(t, p.bin)); diff != "" {
		t.Error(diff)
	}
}

func TestCLI_NotReplaceable(t *testing.T) {
	for name, one := range map[string]struct {
		want    string
		breakIt func(t *testing.T, p testDirs, daemon, cli string)
	}{
		"a symlink": {"name the file itself", func(t *testing.T, p testDirs, _, cli string) {
			if err := errors.Join(os.Rename(cli, cli+"-1"), os.Symlink(cli+"-1", cli)); err != nil {
				t.Fatal(err)
			}
		}},
		"the daemon": {"the daemon's own", func(t *testing.T, _ testDirs, daemon, cli string) {
			if err := errors.Join(os.Remove(cli), os.Link(daemon, cli)); err != nil {
				t.Fatal(err)
			}
		}},
		"a directory": {"not a regular file", func(t *testing.T, _ testDirs, _, cli string) {
			if err := errors.Join(os.Remove(cli), os.Mkdir(cli, 0o755)); err != nil {
				t.Fatal(err)
			}
		}},
		"a mount point": {"a rename cannot replace it", func(t *testing.T, _ testDirs, _, cli string) { bind(t, cli, cli) }},
		"not writable":  {"operation not permitted", func(t *testing.T, p testDirs, _, cli string) { immutable(t, p, cli) }},
		"no directory":  {"no such file", func(t *testing.T, p testDirs, _, _ string) { os.RemoveAll(filepath.Join(p.data, "cli")) }},
		"no fault":      {"", func(*testing.T, testDirs, string, string) {}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTestDirs(t, os.Geteuid())
			daemon := p.write(t, "theseusd", "good 1")
			cli := filepath.Join(p.data, "cli", "theseus")
			if err := errors.Join(os.Mkdir(filepath.Dir(cli), 0o755), os.WriteFile(cli, []byte("cli"), 0o755)); err != nil {
				t.Fatal(err)
			}
			one.breakIt(t, p, daemon, cli)
			found := NewCLI(cli).replaceable(context.Background(), daemon)
			if one.want == "" && len(found) != 0 {
				t.Errorf("found %v", found)
			}
			if one.want != "" && (len(found) != 1 || found[0].Name != "CLI replaceable" || found[0].Remedy == "" || !strings.Contains(found[0].What, one.want)) {
				t.Errorf("found %v, which does not say %q", found, one.want)
			}
		})
	}
}
