package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestJoin_ReplacesSilentNamesake(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader, old := h.leader(), h.members[2]
	token, _, err := leader.node.NewJoinToken(h.ctx(), time.Hour, 1)
	must(t, err)
	invitation := Config{Join: &pki.Invitation{URL: h.members[0].api.URL, Token: token}}
	refused := func(want string) {
		t.Helper()
		if err := h.add(old.self.Name).tryOpen(invitation); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
	old.stop()
	refused("already has the name") // it has another address, and may only be rebooting
	old.start(Config{})
	down := model.Trouble{Type: model.NoticeMemberDown, Since: model.Stamp(time.Now()), Hosts: []model.TroubledHost{{ID: old.self.ID}}}
	_, err = leader.node.Propose(h.ctx(), fsm.New(fsm.OpTroublesPut, fsm.TroublesPut{Open: []model.Trouble{down}}))
	must(t, err)
	h.sameRecords()
	refused("still answers")
	old.stop()
	fresh := h.add(old.self.Name)
	fresh.open(invitation)
	if voters := leader.node.Voters(); len(voters) != 3 || !slices.Contains(voters, fresh.self.ID) {
		t.Errorf("the voters are %v", voters)
	}
}
