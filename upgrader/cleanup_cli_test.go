package upgrader

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// A rolled-back member gets its old CLI once its turn is over. Unstaging keeps the new CLI.
func TestMatchCLI_Rollback(t *testing.T) {
	const old, fresh = "the old CLI", "the new CLI"
	sum := sha256.Sum256([]byte(fresh))
	image := "sha256:" + hex.EncodeToString(sum[:])
	for _, one := range []struct {
		name   string
		change func(c *cleaner, p *ledger.Picture)
		want   string
	}{
		{"it runs the target", func(c *cleaner, p *ledger.Picture) { c.Self.Image = p.Default().Archive.Images[c.Self.Platform] }, fresh},
		{"reverted", func(*cleaner, *ledger.Picture) {}, old},
		{"reverted, its turn is not over", func(c *cleaner, p *ledger.Picture) {
			p.Runs = []*model.Upgrade{sample.Turn(p.Default(), c.Self.ID, model.StepProbation)}
		}, fresh},
		{"another member's turn", func(_ *cleaner, p *ledger.Picture) {
			p.Runs = []*model.Upgrade{sample.Turn(p.Default(), "n2", model.StepProbation)}
		}, old},
		{"another upgrade is staged", func(_ *cleaner, p *ledger.Picture) { p.Default().ID = "u2" }, fresh},
		{"nothing is staged", func(_ *cleaner, p *ledger.Picture) { p.Runs = nil }, fresh},
	} {
		t.Run(one.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "theseus")
			if err := os.WriteFile(path, []byte(old), 0o755); err != nil {
				t.Fatal(err)
			}
			p := ledger.Picture{Runs: []*model.Upgrade{sample.Rollout()}}
			p.Default().Archive.CLIs = map[string]string{"linux/amd64": image}
			c := cleanerOf(&node.Node{Log: slog.New(slog.DiscardHandler),
				Self: model.Member{ID: "n1", Platform: "linux/amd64", Image: "sha256:old"}}, &binary.Own{CLI: binary.NewCLI(path)})
			open := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(fresh)), nil }
			if err := c.Own.CLI.Replace(context.Background(), image, p.Default().ID, open); err != nil {
				t.Fatal(err)
			}
			one.change(c, &p)
			if err := c.matchCLI(context.Background(), p); err != nil {
				t.Error(err)
			}
			if raw, err := os.ReadFile(path); string(raw) != one.want {
				t.Errorf("the CLI is %q, want %q: %v", raw, one.want, err)
			}
			if due := c.Own.CLI.Due(); !due {
				t.Error("the CLI update failed")
			}
		})
	}
}

// Unstaging in mid-upgrade leaves members on the new version. A rollback of the next upgrade restores the CLI
// from before both upgrades.
func TestMatchCLI_RollbackOfTwoUpgrades(t *testing.T) {
	for _, next := range []string{"the new CLI", "a newer CLI"} {
		path := filepath.Join(t.TempDir(), "theseus")
		if err := os.WriteFile(path, []byte("the old CLI"), 0o755); err != nil {
			t.Fatal(err)
		}
		c := cleanerOf(&node.Node{Log: slog.New(slog.DiscardHandler),
			Self: model.Member{ID: "n1", Platform: "linux/amd64", Image: "sha256:old", Version: "1.0.0"}}, &binary.Own{CLI: binary.NewCLI(path)})
		p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}}
		match := func() {
			t.Helper()
			if err := c.matchCLI(t.Context(), p); err != nil || !c.Own.CLI.Due() {
				t.Errorf("the CLI update failed: %v", err)
			}
		}
		upgraded := func(id, cli, version string) {
			sum := sha256.Sum256([]byte(cli))
			p.Runs = []*model.Upgrade{sample.Rollout()}
			p.Default().ID, p.Default().Archive.CLIs = id, map[string]string{"linux/amd64": "sha256:" + hex.EncodeToString(sum[:])}
			c.Self.Image, c.Self.Version = p.Default().Archive.Images["linux/amd64"], version
			open := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(cli)), nil }
			if err := c.Own.CLI.Replace(t.Context(), p.Default().Archive.CLIs["linux/amd64"], id, open); err != nil {
				t.Fatal(err)
			}
			match()
		}
		upgraded("u1", "the new CLI", "1.1.0")
		p.Runs = nil
		match()
		upgraded("u2", next, "1.2.0")
		p.Default().Member("n1").Step, p.Default().Member("n1").Image = model.StepReverted, "sha256:old"
		c.Self.Image, c.Self.Version = "sha256:old", "1.0.0"
		match()
		if raw, err := os.ReadFile(path); string(raw) != "the old CLI" {
			t.Errorf("after %q the CLI is %q: %v", next, raw, err)
		}
		if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
			t.Errorf("leftover files: %v", left)
		}
	}
}

// After completion the previous CLI stays for manual use until the upgrade is deleted.
func TestMatchCLI_KeepsPrevious(t *testing.T) {
	path := filepath.Join(t.TempDir(), "theseus")
	if err := os.WriteFile(path, []byte("the old CLI"), 0o755); err != nil {
		t.Fatal(err)
	}
	up := sample.Rollout()
	sum := sha256.Sum256([]byte("the new CLI"))
	up.Completed, up.Archive.CLIs = true, map[string]string{"linux/amd64": "sha256:" + hex.EncodeToString(sum[:])}
	c := cleanerOf(&node.Node{Log: slog.New(slog.DiscardHandler),
		Self: model.Member{ID: "n1", Platform: "linux/amd64", Image: up.Archive.Images["linux/amd64"], Version: up.Archive.Version}}, &binary.Own{CLI: binary.NewCLI(path)})
	open := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("the new CLI")), nil }
	if err := c.Own.CLI.Replace(t.Context(), up.Archive.CLIs["linux/amd64"], up.ID, open); err != nil {
		t.Fatal(err)
	}
	p := ledger.Picture{Cluster: model.Cluster{Version: up.Archive.Version}, Runs: []*model.Upgrade{up}}
	for _, want := range []int{2, 1} { // first while the upgrade is recorded, then after it is deleted
		if err := c.matchCLI(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != want {
			t.Errorf("files = %v, want %d", left, want)
		}
		p.Runs = nil
	}
}
