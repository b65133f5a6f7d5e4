package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// document is a page, or one section of it, whose blocks are pasted into one shell in order.
type document struct {
	name   string // below docs: "page.md", or "page.md#Heading of level 2"
	before string // setup that the page assumes
}

// The quickstart starts its own cluster, which serviceWalk uses too.
// The other pages need test machines, so only `make thorough` runs them.
const (
	quickstart     = "tutorials/quickstart.md"
	serviceWalk    = "tutorials/service.md"
	patchWalk      = "tutorials/patch.md"
	estateWalk     = "tutorials/estate.md"
	undoWalk       = "tutorials/bad-update.md"
	shopWalk       = "tutorials/shop.md"
	auditWalk      = "audit.md#Answer an auditor"
	installCluster = "install.md#Set up a cluster"
	installDeb     = "install.md#From a deb or rpm"
	installAnsible = "install.md#With Ansible"
	inContainers   = "manual-upgrade.md#Containers"
)

// TestDemo pastes these sections of the README beside `theseus demo`.
const (
	readmeSelf     = "../README.md#It upgrades itself"
	readmeServices = "../README.md#It upgrades services"
)

// Documents that need no cluster come first: they create the key that the cluster's members trust.
var (
	onPackages = []document{
		{"packages.md#Building", ""},
		{"packages.md#Requirements", ""},
		{"reference/migrations.md#Declaring migrations", "mkdir moves; cp /bin/true moves/item-form"},
	}
	onClusters = []document{
		{"reference/cli.md", ""},
		{"upgrade.md", "export " + asOnTerminal},
		{"packages.md#Meet a package's requirements", ""},
		{"reference/runs.md#A later start", "theseus system upgrade stage theseus-1.1.0.zip"},
		{"reference/migrations.md#Jobs", "theseus system upgrade unstage"},
		{"packages.md#Catalogs", "theseus package sign theseus-1.0.0.zip --key packages.key"},
		{"access.md", ""},
		{"applications.md#A pipeline's token", ""},
		{"monitoring.md", ""},
		{"estate-file.md", ""},
		{"reference/api.md", ""},
		{"members.md", ""},
		{"keys.md", ""},
	}
	onReleases = []document{{"install.md#Verify a release", ""}} // in a directory with what `make release` publishes
)

// asOnTerminal selects the output format that a reader sees.
const asOnTerminal = "THESEUS_FORMAT=table"

func TestQuickstart_CommandsWork(t *testing.T) {
	t.Parallel()
	dir := sourceCopy(t)
	t.Cleanup(func() { check(t, lab.KillBelow(context.WithoutCancel(t.Context()), "the quickstart's members", dir)) })
	steps := blocksOf(t, filepath.Join(dir, "docs", quickstart))
	cleanUp := slices.IndexFunc(steps, func(b block) bool { return b.section == "Clean up" })
	steps = slices.Insert(steps, cleanUp, blocksOf(t, filepath.Join(dir, "docs", serviceWalk))...)
	env := slices.Concat(os.Environ(), quickstartEnv, []string{asOnTerminal})
	runBlocks(t, dir, env, "", steps, "sh", "-eu") // plain POSIX shell
}

// Repeating the start command must not start a second process, even if the watcher started the first one
// after reverting a bad build.
func TestQuickstart_MemberStartsOnce(t *testing.T) {
	t.Parallel()
	_, rest, found := strings.Cut(string(must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs", quickstart)))), "\nmember() {")
	body, _, ends := strings.Cut(rest, "\n}\n")
	if !found || !ends {
		t.Fatal("the quickstart defines no member()")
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
	_, err := lab.Output(testContext(t), dir, nil, "bash", "-euc", script)
	check(t, err)
}

func TestDocs_CommandsWork(t *testing.T) {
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

// goCaches returns the variables that locate Go's caches under another HOME, and the flags that filled them,
// to avoid downloading and compiling again.
func goCaches(t *testing.T) (env []string) {
	t.Helper()
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOFLAGS"} {
		path := must[string](t)(lab.Output(testContext(t), "", nil, "go", "env", name))
		env = append(env, name+"="+strings.TrimSpace(path))
	}
	return env
}

// Every shell block must belong to one of the document lists, or it would never be run.
func TestDocs_AllBlocksListed(t *testing.T) {
	listed := []string{quickstart, serviceWalk, patchWalk, estateWalk, undoWalk, auditWalk, installCluster, installDeb, installAnsible, inContainers}
	listed = append(listed, shopWalk, readmeSelf, readmeServices, pipelineJob)
	for _, d := range slices.Concat(onPackages, onClusters, onReleases) {
		listed = append(listed, d.name)
	}
	docs := filepath.Join(builder.Root(), "docs")
	for _, name := range listed {
		blocksOf(t, filepath.Join(docs, name))
	}
	for _, pattern := range []string{"../*.md", "*.md", "*/*.md"} {
		for _, path := range must[[]string](t)(filepath.Glob(filepath.Join(docs, pattern))) {
			name := must[string](t)(filepath.Rel(docs, path))
			for _, b := range blocksOf(t, path) {
				if b.notRun == "" && !slices.Contains(listed, name) && !slices.Contains(listed, name+"#"+b.section) {
					t.Errorf("%s:%d: nothing runs this block: put the document into a list, or say why not: %s REASON -->", path, b.line, notRunMark)
				}
			}
		}
	}
}

// blocksOf returns the blocks of a page. With "#Heading" after the path, it returns those of
// that section, which must have some.
func blocksOf(t *testing.T, path string) []block {
	t.Helper()
	file, section := splitSection(path)
	all, err := blocks(string(must[[]byte](t)(os.ReadFile(file))))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	for i := range all {
		all[i].page = filepath.Base(file)
	}
	if section == "" {
		return all
	}
	all = slices.DeleteFunc(all, func(b block) bool { return b.section != section })
	if len(all) == 0 {
		t.Fatalf("%s: no such section with a block", path)
	}
	return all
}

func splitSection(path string) (file, section string) {
	dir, name := filepath.Split(path)
	name, section, _ = strings.Cut(name, "#")
	return dir + name, section
}

// paste runs a document's shell blocks in dir, in one shell that exits at the first failing command. It first
// creates the files that the document shows.
func paste(t *testing.T, dir string, env []string, name, before string, shell ...string) {
	t.Helper()
	path := filepath.Join(dir, name)
	page, _ := splitSection(path)
	showFiles(t, page, dir)
	runBlocks(t, dir, env, before, blocksOf(t, path), shell...)
}

// runBlocks runs blocks in one shell, and compares their output with their pages.
func runBlocks(t *testing.T, dir string, env []string, before string, all []block, shell ...string) {
	t.Helper()
	pasteBlocks(t, before, all, func(script string) (string, error) {
		file := filepath.Join(t.TempDir(), "pasted")
		check(t, os.WriteFile(file, []byte(script), 0o600))
		out, err := os.CreateTemp(t.TempDir(), "out")
		check(t, err)
		defer out.Close()
		cmd := exec.CommandContext(testContext(t), shell[0], append(shell[1:], file)...)
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, env, out, out // a file, so that background processes hold no pipe open
		err = cmd.Run()
		return string(must[[]byte](t)(os.ReadFile(out.Name()))), err
	})
}

// pasteBlocks passes the blocks to run as one script, and compares the output of each with its page.
func pasteBlocks(t *testing.T, before string, all []block, run func(script string) (output string, err error)) {
	t.Helper()
	all = slices.DeleteFunc(all, func(b block) bool { return b.notRun != "" })
	const mark = "=== next block ===\n"
	script := before + "\n"
	for _, b := range all {
		script += "echo '" + strings.TrimSpace(mark) + "'\n" + b.code
	}
	output, err := run(script)
	printed := strings.Split(output, mark)
	t.Log(printed[0])
	for i, text := range printed[1:] {
		t.Logf("%s:%d:\n%s", all[i].page, all[i].line, text)
		wantShown(t, all[i], text)
	}
	check(t, err)
}

// showFiles writes each YAML block that begins with a file name comment to that file.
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

// sourceCopy returns a clean copy of the working source tree.
func sourceCopy(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	_, err := lab.Output(testContext(t), builder.Root(), nil, "bash", "-euo", "pipefail", "-c", `git ls-files -z | xargs -0 cp --parents -t "$0"`, dir)
	check(t, err)
	return dir
}

// A member that never joins must not leave the reader waiting for ever.
func TestQuickstart_WaitsHaveDeadlines(t *testing.T) {
	t.Parallel()
	page := must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs", quickstart)))
	for line := range strings.Lines(string(page)) {
		if strings.Contains(line, "do sleep") && !strings.HasPrefix(line, "timeout ") {
			t.Errorf("this wait has no deadline: %s", line)
		}
	}
}
