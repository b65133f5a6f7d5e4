package api

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader"
	"github.com/theseusd/theseus/upgrader/node"
)

var update = flag.Bool("update", false, "write the golden files")

// errPassedRules is the fake members' reply. A test that gets it knows that the package has passed the
// version rules.
var errPassedRules = errors.New("past the rules")

// silent is a cluster whose members answer nothing.
type silent struct {
	node.Cluster
	soloCluster *soloCluster
}

func (silent) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}
func (silent) HandleStream(string, func(context.Context, json.RawMessage) (io.ReadCloser, int64, error)) {
}
func (silent) Unable() map[string]string                            { return nil }
func (silent) NoLeader() string                                     { return "" }
func (silent) Voters() []string                                     { return nil }
func (silent) Call(context.Context, string, string, any, any) error { return errPassedRules }
func (s silent) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	return s.soloCluster.Propose(ctx, c)
}
func (s silent) ReadIndex(ctx context.Context) error { return s.soloCluster.ReadIndex(ctx) }

// ruledMember returns a ready member with a real upgrader, in a cluster at the given version.
func ruledMember(t *testing.T, version string) *member {
	return memberTrusting(t, staging.Trust{AllowUnsigned: true}, version)
}

func memberTrusting(t *testing.T, trust staging.Trust, version string) *member {
	m := newMemberOf(t, model.Cluster{ID: "c1", Version: version, Level: fsm.Level})
	d := m.deps()
	u := upgrader.New(upgrader.Config{Store: m.cluster.store, Cluster: silent{soloCluster: m.cluster}, Self: d.Self, Log: newQuiet(),
		Trust: trust, Limits: archivefile.DefaultLimits()})
	d.Control, d.Uploads, d.Status, d.Keys = u.Control, u.Uploads, u.Status, u.Keys
	m.SetReady(d)
	m.report(t, version)
	return m
}

// report records that the member runs version.
func (m *member) report(t *testing.T, version string) {
	t.Helper()
	must(t, m.cluster, fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "m1", Name: "n1", Raft: "127.0.0.1:8093",
		Version: version, Platform: "linux/amd64", Image: "sha256:" + version}})
}

// packageOf returns an unsigned package with extra manifest fields.
func packageOf(t *testing.T, version, rules string) string {
	t.Helper()
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "theseusd"), []byte(release.StampText("theseusd", version)), 0o755); err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	r := staging.Recipe{Version: version, Bins: map[string]string{"linux/amd64": bin}, Extra: []byte(rules)}
	if err := staging.Build(&archive, r); err != nil {
		t.Fatal(err)
	}
	return archive.String()
}

// The golden file has a line for each refusal and each accepted package.
func TestStage_VersionRules(t *testing.T) {
	const quay = "reachable: {from: 2.9.5, skips: [3.3, 3.4]}"
	m := ruledMember(t, "1.0.0")
	var got strings.Builder
	for _, row := range []struct{ what, from, to, rules string }{
		{"patch upgrade", "2.6.0", "2.6.1", ""},
		{"skip patch version", "2.6.0", "2.6.2", ""},
		{"patch downgrade", "2.6.2", "2.6.1", ""},
		{"minor upgrade", "2.6.7", "2.7.4", ""},
		{"skip minor version", "2.6.7", "2.8.0", ""},
		{"minor downgrade", "2.7.0", "2.6.9", ""},
		{"skip major version", "1.4.2", "3.0.0", ""},
		{"major downgrade", "3.0.0", "2.9.9", ""},
		{"major upgrade", "1.4.2", "2.0.0", ""},
		{"major upgrade past the earliest minor version", "1.4.2", "2.5.2", ""},
		{"the same version, another build", "2.6.0", "2.6.0", ""},
		{"a member whose version cannot be read", "2.6", "2.6.1", ""},
		{"barrier: far below", "2.6.1", "3.0.5", "reachable: {from: 2.9.5}"},
		{"barrier: one hop below", "2.8.0", "3.0.5", "reachable: {from: 2.9.5}"},
		{"barrier: a patch below", "2.9.4", "3.0.5", "reachable: {from: 2.9.5}"},
		{"barrier: at it", "2.9.5", "3.0.5", "reachable: {from: 2.9.5}"},
		{"barrier: past it", "2.9.9", "3.0.5", "reachable: {from: 2.9.5}"},
		{"exception: from 3.3", "3.3.4", "3.6.0", quay},
		{"exception: from 3.4", "3.4.1", "3.6.0", quay},
		{"exception: not from 3.2", "3.2.2", "3.6.0", quay},
		{"exception: not needed", "3.5.0", "3.6.0", quay},
		{"exception: below the barrier", "2.9.4", "3.6.0", quay},
	} {
		m.report(t, row.from)
		w := m.do("POST", stagePath, packageOf(t, row.to, row.rules))
		var e model.Error
		if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || len(e.Messages) != 1 {
			t.Fatalf("%s: %v: %s", row.what, err, w.Body)
		}
		summary := fmt.Sprintf("%d %s", w.Code, e.Messages[0])
		if strings.Contains(summary, errPassedRules.Error()) {
			summary = "may go"
		}
		fmt.Fprintf(&got, "%s: %s to %s: %s\n", row.what, row.from, row.to, summary)
	}
	goldenFile(t, "testdata/rules.txt", got.String())
}

func goldenFile(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs (run with -update and look):\n%s", path, diff)
	}
}

// A package may come from another builder, so the member checks what its binaries report.
func TestStage_ChecksVersionOfBinaries(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := staging.Keygen(path, ""); err != nil {
		t.Fatal(err)
	}
	key, err := staging.LoadKey(path, "")
	if err != nil {
		t.Fatal(err)
	}
	trust, err := staging.LoadTrust([]string{key.Public()}, false)
	if err != nil {
		t.Fatal(err)
	}
	m := memberTrusting(t, trust, "1.0.0")
	for program, says := range map[string]string{
		release.StampText("theseusd", "1.1.0"): errPassedRules.Error(),
		release.StampText("theseusd", "1.0.1"): "bin/linux/amd64/theseusd: it is version 1.0.1, and the package states 1.1.0",
		"\x7fELF\x02\x01\x01" + strings.Repeat("\x00", 9) + "\x02\x00\xb7\x00" + release.StampText("theseusd", "1.1.0"): "bin/linux/amd64/theseusd: it is built for linux/arm64, but the package lists it for linux/amd64",
		"a daemon that does not say": "bin/linux/amd64/theseusd: it does not state its version",
	} {
		w := m.want(t, "POST", stagePath, foreignPackage(t, key, "1.1.0", program), 422, "")
		if !strings.Contains(w.Body.String(), says) {
			t.Errorf("%s: %s", program, w.Body)
		}
	}
}

// foreignPackage returns a signed package that our builder did not make.
func foreignPackage(t *testing.T, key staging.Key, version, program string) string {
	t.Helper()
	var archive, sums bytes.Buffer
	z := zip.NewWriter(&archive)
	add := func(name, text string) {
		w, err := z.Create(name)
		if err == nil {
			_, err = io.WriteString(w, text)
		}
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256([]byte(text)), name)
	}
	add("manifest.yaml", "name: theseus\nversion: "+version+"\nplatforms: [linux/amd64]\n")
	add("bin/linux/amd64/theseusd", program)
	text := sums.String()
	add("sha256sums", text)
	add("sha256sums.minisig", string(key.SignDocument([]byte(text), "another tool")))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return archive.String()
}

// staged records u as the cluster's upgrade.
func (m *member) staged(t *testing.T, u model.Upgrade) {
	t.Helper()
	must(t, m.cluster, fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: u.ID, Archive: u.Archive}})
	must(t, m.cluster, fsm.OpStageCommit, fsm.StageCommit{ID: u.ID, Upgrade: u})
}

const planPath = "/api/v3/system/upgrade/plan"

func TestPlan_ThroughNamedVersions(t *testing.T) {
	m := ruledMember(t, "3.0.5")
	w := m.want(t, "GET", planPath+"?to=3.4.1&known=3.1.3,3.2.2&known=3.3.4,%20v3.4.1", "", 200, "")
	goldenFile(t, "testdata/plan-named.json", w.Body.String())
	w = m.want(t, "GET", planPath+"?to=v3.4.1", "", 200, "")
	goldenFile(t, "testdata/plan-nothing-known.json", w.Body.String())
}

func TestPlan_ToStagedVersion(t *testing.T) {
	m := ruledMember(t, "3.2.2")
	m.want(t, "GET", planPath, "", 404, "")
	m.staged(t, model.Upgrade{ID: "u", Phase: model.PhaseStaged, Archive: model.Archive{Digest: "ab", Version: "3.6.0",
		Rules: &model.Rules{Lowest: "2.9.5", Skips: []string{"3.3", "3.4"}}}})
	w := m.want(t, "GET", planPath+"?known=3.3.4,3.4.1", "", 200, "")
	goldenFile(t, "testdata/plan-staged.json", w.Body.String())
}

func TestPlan_Impossible(t *testing.T) {
	m := ruledMember(t, "3.0.5")
	for query, says := range map[string]string{
		"?to=3.4":                   `400 to: "3.4" is not a semantic version such as 1.2.3`,
		"?to=3.4.1&known=3.1.3,new": `400 known: "new" is not a semantic version such as 1.2.3`,
		"?to=3.4.1" + strings.Repeat("&known=3.1.3", 501): "400 known: 501 versions were given, and the limit is 500: name only the latest of each release line",
		"":            "404 nothing is staged",
		"?to=":        "400 to: it is empty",
		"?to=3.0.5":   "422 the cluster is at 3.0.5 already: there is nothing to plan",
		"?to=3.0.4":   "422 plan: 3.0.5 → 3.0.4 is a downgrade, which is not supported",
		"?to=3.999.0": "422 plan: 3.0.5 → 3.999.0 crosses more than 100 release lines",
	} {
		w := m.do("GET", planPath+query, "")
		var e model.Error
		if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || len(e.Messages) == 0 {
			t.Fatalf("%s: %v: %s", query, err, w.Body)
		}
		if got := fmt.Sprintf("%d %s", w.Code, e.Messages[0]); !strings.HasPrefix(got, says) {
			t.Errorf("%.40s: got %s, want %s", query, got, says)
		}
	}
}
