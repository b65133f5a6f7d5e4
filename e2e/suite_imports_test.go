package e2e

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
)

// mayImport lists what each top-level folder may import, besides itself and internal. Test files are not checked.
var mayImport = map[string][]string{
	"e2e":      {"client", "model"},
	"cmd":      {".", "api", "upgrader", "host", "cluster", "store", "staging", "client", "model"},
	"api":      {"upgrader", "cluster", "store", "model"},
	"upgrader": {"host", "store", "staging", "model"},
	"host":     {"staging", "model"},
	"cluster":  {"store", "model"},
	"store":    {"model"},
	"staging":  {"host/disk", "model"},
	"client":   {"model"},
	"model":    {},
	"internal": {},
	"examples": {},
	".":        {},
}

// ourPackages returns, for each package of this module, those of this module in a field of `go list`.
func ourPackages(t *testing.T, field string) map[string][]string {
	format := `{{.ImportPath}} {{join .` + field + ` " "}}`
	list := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-f", format, "./..."))
	all := map[string][]string{}
	for line := range strings.Lines(list) {
		var paths []string
		for _, imported := range strings.Fields(line) {
			if rest, ours := strings.CutPrefix(imported+"/", "github.com/theseusd/theseus/"); ours {
				paths = append(paths, path.Clean(rest))
			}
		}
		all[paths[0]] = paths[1:]
	}
	return all
}

// within reports whether a package lies in one of some folders.
func within(pkg string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") })
}

func TestImports_PointDown(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for pkg, imports := range ourPackages(t, "Imports") {
		top, _, _ := strings.Cut(pkg, "/")
		seen[top] = true
		allowed, known := mayImport[top]
		if !known {
			t.Errorf("%s: mayImport has no row for the folder %s", pkg, top)
		}
		for _, imported := range imports {
			if !within(imported, top, "internal") && !within(imported, allowed...) {
				t.Errorf("%s must not import %s", pkg, imported)
			}
		}
	}
	for folder := range mayImport {
		if !seen[folder] {
			t.Errorf("go list found no package in %s", folder)
		}
	}
}

// The engine reaches a job only through interfaces, such as drive.Subject and agent.Kind. Of its packages, only the agent reaches the host.
func TestImports_JobsStandApart(t *testing.T) {
	t.Parallel()
	jobs := []string{"upgrader/self", "upgrader/service", "upgrader/patch"}
	linked := ourPackages(t, "Deps")
	for _, job := range jobs {
		if len(linked[job]) == 0 {
			t.Errorf("go list found no package %s", job)
		}
	}
	for pkg, deps := range linked {
		if !strings.HasPrefix(pkg, "upgrader/") || pkg == "upgrader/agent/wiring" {
			continue
		}
		forbidden := lists.Without(jobs, func(job string) bool { return within(pkg, job) })
		if within(pkg, "upgrader/agent") {
			forbidden = append(forbidden, "host/adopt", "host/deploy", "host/patch", "host/installer", "host/rootcall")
		} else if !within(pkg, jobs...) {
			forbidden = append(forbidden, "upgrader/agent", "host")
		}
		for _, dep := range deps {
			if within(dep, forbidden...) {
				t.Errorf("%s must not link %s", pkg, dep)
			}
		}
	}
}

// An edit of what Apply calls can split the replicas, so that code has few places. A restore reads the format of backups.
func TestImports_OfTheStateMachine(t *testing.T) {
	t.Parallel()
	deps := ourPackages(t, "Deps")["store/fsm"]
	if len(deps) == 0 {
		t.Fatal("go list found no package store/fsm")
	}
	for _, dep := range deps {
		if !within(dep, "store/fsm", "store/export", "model", "internal") {
			t.Errorf("store/fsm must not link %s", dep)
		}
	}
}

// Decoders for the sources of a service package belong in the CLI: members never read such files.
func TestDaemon_DoesNotImportPackageBuilder(t *testing.T) {
	t.Parallel()
	linked := strings.Fields(must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-deps", "./cmd/theseusd")))
	for _, pkg := range []string{"github.com/theseusd/theseus/staging/pack", "github.com/ulikunitz/xz", "github.com/klauspost/compress/zstd"} {
		if slices.Contains(linked, pkg) {
			t.Errorf("theseusd links %s", pkg)
		}
	}
}

// Each of these libraries has added a megabyte or more for a small use. The CLI starts at each probe of a service, and both
// programs cross the Raft log in each upgrade.
func TestPrograms_LinkNoHeavyLibrary(t *testing.T) {
	t.Parallel()
	const neither = `github.com/redis/go-redis/.*|github.com/jackc/pgx/v5|github.com/json-iterator/go`
	for program, forbidden := range map[string]string{
		"theseus":  neither + `|github.com/hashicorp/raft|google.golang.org/protobuf/proto`,
		"theseusd": neither,
	} {
		linked := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-deps", "./cmd/"+program))
		if found := regexp.MustCompile(`(?m)^(`+forbidden+`)$`).FindAllString(linked, -1); len(found) > 0 {
			t.Errorf("%s links %q", program, found)
		}
	}
}

// mayNameKinds lists the folders and files that may name a kind of run, or read its mark in the record.
var mayNameKinds = []string{
	// The kinds' own code, and the rules of the log.
	"model/", "upgrader/patch/",
	"store/fsm/approval.go", "store/fsm/blame.go", "store/fsm/run_amend.go", "store/fsm/schedule_progress.go", "store/fsm/service.go",
	// The wiring, which also turns a package into a record.
	"upgrader/agent/wiring/agent.go", "upgrader/stage/admission.go", "upgrader/stage/trust.go",
	// What blackouts, alerts and approvals mean for a patch and for its undo.
	"upgrader/control/start_holds.go",
	// A rig of tests.
	"upgrader/agent/rig/",
	// Fields of the API.
	"upgrader/report/tracking.go", "upgrader/report/runs.go", "upgrader/report/history.go",
}

func TestKinds_NamedOnlyByWiring(t *testing.T) {
	t.Parallel()
	naming := regexp.MustCompile(`\bkind\.(Self|ServiceUpgrade|ServiceRestart)\b|\bpatch\.Kind\b|\b(Archive|archive|a)\.(Hosts|Restart)\b[^(]`)
	format := `{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}`
	files := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-f", format, "./..."))
	used := map[string]bool{}
	for file := range strings.SplitSeq(strings.TrimSpace(files), "\n") {
		source := must[[]byte](t)(os.ReadFile(file))
		found := naming.FindString(string(source))
		name := strings.TrimPrefix(file, builder.Root()+"/")
		if found == "" || within(name, "e2e", "api") { // in api, a is the server
			continue
		}
		if i := slices.IndexFunc(mayNameKinds, func(prefix string) bool { return strings.HasPrefix(name, prefix) }); i >= 0 {
			used[mayNameKinds[i]] = true
		} else {
			t.Errorf("%s names a kind of run (%s): ask kind.Of instead", name, found)
		}
	}
	for _, entry := range mayNameKinds {
		if !used[entry] {
			t.Errorf("%s names no kind any more: remove it from mayNameKinds", entry)
		}
	}
}
