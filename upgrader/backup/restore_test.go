package backup

import (
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestRestore_OnlyIntoNewCluster(t *testing.T) {
	old := newTestCluster(t, "n1", "n2")
	old.done(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "p"}})
	made, err := old.members["n1"].keeper.Make(t.Context(), "", "admin")
	old.do(err)
	body, _, err := old.members["n1"].keeper.Open(t.Context(), made.Name)
	old.do(err)
	defer body.Close()
	raw, err := io.ReadAll(body)
	old.do(err)

	if _, err := old.members["n1"].keeper.Restore(t.Context(), strings.NewReader(string(raw)), "admin"); model.KindOf(err) != model.Conflict {
		t.Errorf("restored into a cluster in use: %v", err)
	}
	fresh := newTestCluster(t, "m1", "m2", "m3")
	if _, err := fresh.members["m1"].keeper.Restore(t.Context(), strings.NewReader(string(raw[:len(raw)/2])), "admin"); model.KindOf(err) != model.Refused {
		t.Errorf("restored half a backup: %v", err)
	}
	restored, err := fresh.members["m1"].keeper.Restore(t.Context(), strings.NewReader(string(raw)), "admin")
	if err != nil || restored.Header.Cluster != "c" {
		t.Fatalf("restored %+v: %v", restored, err)
	}
	for id, m := range fresh.members {
		err := m.store.View(func(v *fsm.View) error {
			if c, err := v.Cluster(); err != nil || c.ID != restored.Cluster {
				t.Errorf("%s is in the cluster %q: %v", id, c.ID, err)
			}
			_, err := v.Profile("p")
			return err
		})
		if err != nil {
			t.Errorf("on %s: %v", id, err)
		}
	}
}
