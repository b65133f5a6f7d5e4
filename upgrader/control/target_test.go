package control

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
)

func TestActions_DifferentUpgradeStaged(t *testing.T) {
	s, l := stagedFor(t, 1)
	unstage := func(ctx context.Context, by string) error {
		_, err := s.Unstage(ctx, by)
		return err
	}
	before, other := l.store.Applied(), target.With(t.Context(), "sha256:cd")
	for name, act := range map[string]func(context.Context, string) error{
		"start":    func(ctx context.Context, by string) error { return s.Start(ctx, nil, by) },
		"complete": func(ctx context.Context, by string) error { return s.Complete(ctx, nil, by) },
		"pause":    s.Pause, "resume": s.Resume, "rollback": s.Rollback, "cancel": s.Cancel, "unstage": unstage,
	} {
		err := act(other, "admin")
		if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "now has 1.1.0 (sha256:ab)") || l.store.Applied() != before {
			t.Fatalf("%s: %v", name, err)
		}
	}
	if err := s.Start(target.With(t.Context(), "sha256:ab"), []byte(`{"at":"`+inAnHour()+`"}`), "admin"); err != nil || l.store.Applied() == before {
		t.Errorf("a start of the upgrade on record: %v", err)
	}
}

func inAnHour() string { return time.Now().Add(time.Hour).Format(time.RFC3339) }
