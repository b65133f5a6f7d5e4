package e2e

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

// The demo reverts a bad build and installs a good one, of Theseus and of the example service, without client
// errors. It supplies all that the README's commands need, and leaves nothing behind.
func TestDemo(t *testing.T) {
	t.Parallel()
	tryDemo(t, binaries(t, v100))
}

// tryDemo runs the demo of the programs in bin, and upgrades to each of its packages as the README does.
func tryDemo(t *testing.T, bin string) {
	clone := filepath.Join(t.TempDir(), "reader's clone")
	check(t, os.Mkdir(clone, 0o755))
	demo := exec.CommandContext(testContext(t), filepath.Join(bin, "theseus"), "demo")
	demo.Cancel = func() error { return demo.Process.Signal(syscall.SIGINT) }
	demo.Dir = clone
	demo.Stderr = t.Output()
	said, err := demo.StdoutPipe()
	check(t, err)
	check(t, demo.Start())
	lines := bufio.NewScanner(said)
	var packages []string
	var login string // the command that the demo offers for another terminal
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ctrl-C") {
		switch line := strings.TrimSpace(lines.Text()); {
		case strings.HasSuffix(line, ".zip"):
			packages = append(packages, line)
		case strings.HasPrefix(line, ". "):
			login = line
		}
	}
	if len(packages) != 4 {
		t.Fatalf("the demo names the packages %q", packages)
	}
	temporary := filepath.Dir(packages[0])

	env := []string{"PATH=" + os.Getenv("PATH"), "THESEUS_PROBATION=1s"}
	runBlocks(t, t.TempDir(), env, login, []block{{
		page: "the bad build",
		code: "theseus system upgrade " + packages[2] + " --on-failure rollback || [ $? = 7 ]\n" +
			"theseus system upgrade why -o table\n" +
			"theseus system upgrade unstage\n",
		output: "Error: The upgrade of Theseus to ... failed, and was rolled back to 1.0.0.\n" +
			"cause n2: theseusd died 3 times ...\n" + // after the run, and in `why`
			"cause n2: theseusd died 3 times ...\n",
	}}, "sh", "-eu")

	docs := filepath.Join(builder.Root(), "docs")
	self, services := blocksOf(t, filepath.Join(docs, readmeSelf)), blocksOf(t, filepath.Join(docs, readmeServices))
	runBlocks(t, clone, env, login, besideColleague(self[0], packages[2]), "sh", "-eu")
	completion := []block{{
		page:   "complete after unstage",
		code:   "theseus system upgrade unstage\ntheseus system upgrade complete -o table\n",
		output: "completed: the cluster version is 1.0.2, and nothing is staged\n",
	}}
	runBlocks(t, clone, env, "", slices.Concat(self, services, completion), "sh", "-eu")
	wantExcerpt(t, filepath.Join(builder.Root(), "README.md"), filepath.Join(temporary, "status.json"))

	check(t, demo.Cancel())
	end, err := io.ReadAll(said)
	check(t, err)
	check(t, demo.Wait())
	if !strings.Contains(string(end), " writes, 0 failed") {
		t.Errorf("unexpected ending: %q", end)
	}
	if _, err := os.Stat(temporary); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", temporary, err)
	}
	if left := must[[]os.DirEntry](t)(os.ReadDir(clone)); len(left) > 0 {
		t.Errorf("the demo left %v in its working directory", left)
	}
}

// besideColleague returns a block in which the README's calls must fail, and must not start another staged package.
func besideColleague(calls block, staged string) []block {
	return []block{{
		page: "the README's calls beside another package",
		code: "theseus system upgrade stage " + staged + "\n" +
			"if sh <<'END'\n" + calls.code + "END\nthen exit 1; fi\n" +
			"theseus system upgrade status -o json | grep '\"status\": *\"staged\"'\n" +
			"theseus system upgrade unstage\n",
	}}
}

// wantExcerpt checks that the first JSON block of a page is an excerpt of the JSON in a file.
func wantExcerpt(t *testing.T, page, file string) {
	t.Helper()
	_, shown, _ := strings.Cut(string(must[[]byte](t)(os.ReadFile(page))), "```json\n")
	shown, _, _ = strings.Cut(shown, "```")
	var excerpt, whole any
	check(t, json.Unmarshal([]byte(shown), &excerpt))
	check(t, json.Unmarshal(must[[]byte](t)(os.ReadFile(file)), &whole))
	omitted := cmp.FilterPath(func(p cmp.Path) bool {
		key, is := p.Last().(cmp.MapIndex)
		if !is {
			return false
		}
		inExcerpt, _ := key.Values()
		return !inExcerpt.IsValid()
	}, cmp.Ignore())
	if diff := cmp.Diff(excerpt, whole, omitted); diff != "" {
		t.Errorf("%s shows no excerpt of the answer (-page +answer):\n%s", page, diff)
	}
}

func TestDemo_NoexecDirectory(t *testing.T) {
	t.Parallel()
	_, err := lab.Output(testContext(t), binaries(t, v100), []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir()},
		"unshare", "--mount", "sh", "-ec", `mount -t tmpfs -o noexec tmpfs "$TMPDIR"; exec ./theseus demo`)
	if err == nil || !strings.Contains(err.Error(), "mounted noexec; set TMPDIR") {
		t.Errorf("unexpected result: %v", err)
	}
}
