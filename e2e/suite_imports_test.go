package e2e

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// mayImport lists the other top-level folders that each one may import. Every package
// may also import its own folder and internal. Test files are not checked.
var mayImport = map[string][]string{
	"e2e":      {"client", "model"},
	"cmd":      {".", "api", "upgrader", "cluster", "store", "staging", "client", "model"},
	"internal": {"store", "staging", "model"},
	"api":      {"upgrader", "cluster", "store", "model"},
	"upgrader": {"store", "staging", "model"},
	"cluster":  {"store", "model"},
	"store":    {"model"},
	"staging":  {"model"},
	"client":   {"model"},
	"model":    {},
	"examples": {},
	".":        {},
}

func TestImportDirection(t *testing.T) {
	t.Parallel()
	list := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-e", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./..."))
	seen := map[string]bool{}
	for line := range strings.Lines(list) {
		paths := strings.Fields(line)
		from, _ := topFolder(paths[0])
		seen[from] = true
		allowed, known := mayImport[from]
		if !known {
			t.Errorf("%s: mayImport has no row for the folder %s", paths[0], from)
			continue
		}
		for _, imported := range paths[1:] {
			if to, ours := topFolder(imported); ours && to != from && to != "internal" && !slices.Contains(allowed, to) {
				t.Errorf("%s must not import %s", paths[0], imported)
			}
		}
	}
	for folder := range mayImport {
		if !seen[folder] {
			t.Errorf("go list found no package in %s", folder)
		}
	}
}

// Decoders for the sources of a service package belong in the CLI: members never read such files.
func TestDaemon_DoesNotImportPackageBuilder(t *testing.T) {
	t.Parallel()
	linked := strings.Fields(must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-deps", "./cmd/theseusd")))
	for _, path := range []string{"github.com/theseusd/theseus/staging/pack", "github.com/ulikunitz/xz", "github.com/klauspost/compress/zstd"} {
		if slices.Contains(linked, path) {
			t.Errorf("theseusd links %s", path)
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

// topFolder returns the top-level folder of an import path, and whether the path is in this module.
func topFolder(importPath string) (folder string, ours bool) {
	rest, ours := strings.CutPrefix(importPath+"/.", "github.com/theseusd/theseus/")
	folder, _, _ = strings.Cut(rest, "/")
	return folder, ours
}

// The engine reaches a host or a service only through drive.Subject, and the executor only through agent.Kind.
func TestEngine_LinksNoWorkOfAKind(t *testing.T) {
	t.Parallel()
	const ofKinds = `upgrader/internal/(hosts|services)|internal/service/(adopt|deploy)`
	for forbidden, packages := range map[string][]string{
		ofKinds + `|host|upgrader/agent/wiring`:      {"rollout", "drive", "start", "report", "status", "receipt", "notify", "turn"},
		ofKinds + `|host/(patch|installer|rootcall)`: {"internal/agent/executor"},
	} {
		match := regexp.MustCompile(`(?m)/theseus/(` + forbidden + `)(/.*)?$`)
		for _, name := range packages {
			linked := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-deps", "./upgrader/"+name))
			if found := match.FindAllString(linked, -1); len(found) > 0 {
				t.Errorf("upgrader/%s links %q", name, found)
			}
		}
	}
}

// mayNameKinds lists the folders and files that may import a kind's package, or read its mark in the record.
var mayNameKinds = []string{
	// The kinds' own code.
	"model/kind/", "host/", "upgrader/patch/", "cmd/theseus/patch/",
	// The wiring, which also turns a package into a record.
	"upgrader/agent/wiring/agent.go", "upgrader/stage/admission.go", "upgrader/stage/trust.go",
	// Stored commands.
	"model/", "store/fsm/patch_schedule.go", "store/fsm/service.go", "store/fsm/withheld.go",
	"store/fsm/blame.go", "store/fsm/blame_level10.go", "model/patch/", "store/fsm/schedule_progress.go",
	"store/fsm/proven_level10.go", "store/fsm/run_amend.go", "store/fsm/approval.go", "store/fsm/patch_result.go",
	// What blackouts, alerts and approvals mean for a patch and for its undo.
	"model/lease/hold.go", "upgrader/control/start_holds.go",
	// A rig of tests.
	"upgrader/agent/rig/",
	// Released fields and names.
	"upgrader/report/view/", "upgrader/report/tracking.go", "upgrader/report/runs.go", "upgrader/report/history.go", "upgrader/report/choices.go", "upgrader/rollout/deprecated.go",
}

func TestKinds_NamedOnlyByWiring(t *testing.T) {
	t.Parallel()
	naming := regexp.MustCompile(`/internal/kind/\w+"|\b(Archive|archive|a)\.(Hosts|Restart)\b[^(]`)
	format := `{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}`
	files := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-f", format, "./..."))
	used := map[string]bool{}
	for file := range strings.SplitSeq(strings.TrimSpace(files), "\n") {
		source := must[[]byte](t)(os.ReadFile(file))
		found := naming.FindString(strings.ReplaceAll(string(source), "/internal/kind/spec", ""))
		name := strings.TrimPrefix(file, builder.Root()+"/")
		if found == "" || strings.HasPrefix(name, "e2e/") {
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
