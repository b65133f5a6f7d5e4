package e2e

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// document is one whose blocks are pasted into one shell, one after the other.
type document struct {
	name   string // below docs
	before string // what its reader has done already
}

// Documents without a cluster come first: they make the key that its members trust.
var (
	onPackages = []document{
		{"packages.md", "mkdir moves; cp /bin/true moves/item-form"},
		{"rules.md", ""},
	}
	onClusters = []document{
		{"cli.md", ""},
		{"upgrade.md", "theseus system upgrade stage theseus-1.1.0.zip"},
		{"jobs.md", "theseus system upgrade unstage"},
		{"catalog.md", "theseus package sign theseus-1.0.0.zip --key packages.key"},
		{"users.md", ""},
		{"monitoring.md", ""},
		{"events.md", ""},
		{"notifications.md", ""},
		{"members.md", ""},
		{"keys.md", ""},
	}
	onReleases = []document{{"install.md", ""}}                                                                // in a directory with what `make release` publishes
	onMachines = []document{{"debian.md", ""}, {"containers.md", ""}, {"ansible.md", ""}, {"operator.md", ""}} // by `make thorough`
)

func TestTheREADMEWorksWhenPasted(t *testing.T) {
	t.Parallel()
	dir := sourceCopy(t)
	t.Cleanup(func() { check(t, lab.KillBelow(context.WithoutCancel(t.Context()), "the README's members", dir)) })
	paste(t, dir, append(os.Environ(), readmeEnv...), "README.md", "", "sh", "-euv") // what anyone's shell takes
}

// A member that runs is not started when the same line is typed again, whoever has started it: after a bad
// build that was its watcher.
func TestAMemberOfTheREADMEIsStartedOnce(t *testing.T) {
	t.Parallel()
	_, rest, found := strings.Cut(string(must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "README.md")))), "\nmember() {")
	body, _, ends := strings.Cut(rest, "\n}\n")
	if !found || !ends {
		t.Fatal("the README defines no member()")
	}
	dir := t.TempDir()
	check(t, os.MkdirAll(filepath.Join(dir, "bin/1.0.0"), 0o755))
	check(t, os.WriteFile(filepath.Join(dir, "bin/1.0.0/theseusd"), []byte("#!/bin/sh\necho started >&2\n"), 0o755))
	script := "member() {" + body + "\n}\n" + `
mkdir -p try/n1/data
sleep 600 >/dev/null 2>&1 &
first=$!
trap 'kill $(jobs -p) || true' EXIT
echo "$first" >try/n1/data/lock
member n1 127.0.0.1
[ "$first" = $! ]
kill "$first"; wait "$first" || true
member n1 127.0.0.1
wait $!
grep -q started try/n1/log
`
	_, err := lab.Output(within(t), dir, nil, "bash", "-euc", script)
	check(t, err)
}

func TestTheDocumentsWorkWhenPasted(t *testing.T) {
	t.Parallel()
	dir, env := sourceCopy(t), []string{"PATH=" + binaries(t, v100) + ":" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	env = append(env, goCaches(t)...)
	for _, d := range onPackages {
		paste(t, dir, env, filepath.Join("docs", d.name), d.before, "bash", "-euvo", "pipefail")
	}
	check(t, os.Link(unsigned(t, v100), filepath.Join(dir, "theseus-1.0.0.zip")))
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey = filepath.Join(dir, "packages.key.pub") })
	env = append(c.Environment(c.Members[0]), env...)
	env = append(env, "THESEUS_PROBATION=1s")
	for _, d := range onClusters {
		paste(t, dir, env, filepath.Join("docs", d.name), d.before, "bash", "-euvo", "pipefail")
	}
}

// goCaches are the variables by which the go command finds its caches in another home:
// without them it downloads and compiles everything again.
func goCaches(t *testing.T) (env []string) {
	t.Helper()
	for _, name := range []string{"GOCACHE", "GOMODCACHE"} {
		path := must[string](t)(lab.Output(within(t), "", nil, "go", "env", name))
		env = append(env, name+"="+strings.TrimSpace(path))
	}
	return env
}

// A block that is in no list would never be run.
func TestEveryDocumentWithBlocksThatRunIsPasted(t *testing.T) {
	listed := slices.Concat(onPackages, onClusters, onReleases, onMachines)
	for _, path := range must[[]string](t)(filepath.Glob(filepath.Join(builder.Root(), "docs", "*.md"))) {
		if slices.ContainsFunc(listed, func(d document) bool { return d.name == filepath.Base(path) }) {
			continue
		}
		for _, b := range blocksOf(t, path) {
			if b.notRun == "" {
				t.Errorf("%s:%d: nothing runs this block: put the document into a list, or say why not: %s REASON -->", path, b.line, notRunMark)
			}
		}
	}
}

func blocksOf(t *testing.T, path string) []block {
	t.Helper()
	all, err := blocks(string(must[[]byte](t)(os.ReadFile(path))))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return all
}

// paste runs the blocks of a document of the source in dir, in one shell that ends at
// the first command that fails. The files that the document shows are there.
func paste(t *testing.T, dir string, env []string, name, before string, shell ...string) {
	t.Helper()
	path := filepath.Join(dir, name)
	showFiles(t, path, dir)
	script := before + "\n"
	for _, b := range blocksOf(t, path) {
		if b.notRun == "" {
			script += b.code
		}
	}
	file := filepath.Join(t.TempDir(), "pasted")
	check(t, os.WriteFile(file, []byte(script), 0o600))
	out, err := os.CreateTemp(t.TempDir(), "out")
	check(t, err)
	cmd := exec.CommandContext(within(t), shell[0], append(shell[1:], file)...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, env, out, out // a file: what is left in the background holds no pipe
	err = cmd.Run()
	shown, _ := os.ReadFile(out.Name())
	t.Logf("%s:\n%s", name, shown)
	if err := errors.Join(err, out.Close()); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// showFiles writes what a document shows as a file: a block of YAML that begins with
// a comment which names it.
func showFiles(t *testing.T, path, dir string) {
	t.Helper()
	_, rest, found := strings.Cut(string(must[[]byte](t)(os.ReadFile(path))), "```yaml\n# ")
	for found {
		var text string
		text, rest, _ = strings.Cut(rest, "```\n")
		name, _, _ := strings.Cut(text, "\n")
		check(t, os.WriteFile(filepath.Join(dir, name), []byte("# "+text), 0o644))
		_, rest, found = strings.Cut(rest, "```yaml\n# ")
	}
}

// sourceCopy is a directory with the source as it is here, and nothing else.
func sourceCopy(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	_, err := lab.Output(within(t), builder.Root(), nil, "bash", "-euo", "pipefail", "-c", `git ls-files -z | xargs -0 cp --parents -t "$0"`, dir)
	check(t, err)
	return dir
}
