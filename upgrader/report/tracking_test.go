package report

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

var updateProfiles = flag.Bool("update", false, "write the profiles into testdata")

// Compares the whole profile with one golden file per state.
func TestTrackingProfile(t *testing.T) {
	failed := sample.Rollout()
	failed.Phase, failed.Final = model.PhaseFailed, "n2: died three times"
	failed.Members[1].Step, failed.Members[1].Reason = model.StepReverted, "died three times"
	ended := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	ended.Phase, ended.Final, ended.Completed = model.PhaseFinished, "every member runs 1.1.0", true
	staged := sample.Rollout()
	staged.Phase = model.PhaseStaged
	stopping := sample.Turn(sample.Rollout(), "n2", model.StepLeaving)
	stopping.Stop = true
	behind := sample.Done(sample.Rollout(), "n1", "n2")
	behind.Phase, behind.Final, behind.Members[2].Step = model.PhaseFinished, "every member but n3 runs 1.1.0", model.StepExcluded
	asked := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	asked.Phase, asked.Final, asked.Options.Hold, asked.Rollback, asked.Back = model.PhaseFinished, "every member runs 1.1.0", true, "admin", model.BackFailed
	byHand := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	byHand.Phase, byHand.Completed = model.PhaseFinished, true
	for name, u := range map[string]*model.Upgrade{
		"staged":    staged,
		"rolling":   sample.Turn(sample.Done(sample.Rollout(), "n1"), "n2", model.StepLeaving),
		"probation": sample.Turn(sample.Rollout(), "n2", model.StepProbation),
		"stopping":  stopping,
		"failed":    failed,
		"finished":  ended,
		"behind":    behind,
		"by-hand":   byHand,
		"asked":     asked,
		"reverting": sample.Reverting("n2"),
	} {
		t.Run(name, func(t *testing.T) {
			u.Transcript = []string{"2026-11-21T10:00:00Z staged 1.1.0 by admin"}
			u.Since = "2026-11-21T10:00:00Z"
			members := sample.Members()
			for _, row := range u.Members {
				if rollout.Finished(row) {
					sample.OnNewImage(members, row.ID, row.ID+"-boot2")
				}
			}
			if name == "by-hand" {
				m := members["n3"]
				m.Version, m.Image, m.Issues = "1.1.7", "sha256:other", []string{"the file at its path is not what runs"}
				members["n3"] = m
			}
			got, err := json.MarshalIndent(Profile(ledger.Picture{Runs: []*model.Upgrade{u}, Members: members, Cluster: model.Cluster{Level: 1}}, u), "", "  ")
			if err != nil {
				t.Fatal(err)
			}
			golden(t, filepath.Join("testdata", "profile-"+name+".json"), append(got, '\n'))
		})
	}
}

func golden(t *testing.T, path string, got []byte) {
	t.Helper()
	if *updateProfiles {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s differs (run with -update and look):\n%s", path, diff)
	}
}

// Below protocol level 8, only the text says that hold-after has paused a run.
func TestPauseOf_HoldAfterFromText(t *testing.T) {
	for by, want := range map[string]bool{"hold-after 1": true, "admin": false} {
		up := &model.Upgrade{Paused: &model.Pause{By: by}}
		if got := pauseOf(up); got.HoldAfter != want || up.Paused.HoldAfter {
			t.Errorf("paused by %s: got %+v, and the record has %+v", by, got, up.Paused)
		}
	}
}
