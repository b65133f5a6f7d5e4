package access

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// A migration sends frequent requests with its pass. They must not cause other clients at the same address to
// be throttled.
func TestMigrationPass_NotCountedAsFailedLogin(t *testing.T) {
	pass := newSecret()
	m := newMember(t)
	m.passes[pass] = model.Pass{Job: "j1", Epoch: 1, Action: "item-form"}
	for range 3 * failureBurst {
		if got := m.status("Bearer " + pass); got != 200 {
			t.Fatalf("got %d", got)
		}
	}
	if m.reads != 0 || m.control.logins.throttle.networks.Len() != 0 {
		t.Errorf("%d cluster lookups, %d throttled addresses", m.reads, m.control.logins.throttle.networks.Len())
	}
}

// A job's write may contain only profile commands: any other command would stop every member.
func TestMigrationPass_AllowsOnlyProfileCommands(t *testing.T) {
	pass := &model.Pass{Job: "j1", Epoch: 1, Action: "item-form"}
	r := httptest.NewRequest("POST", "/", nil).WithContext(context.WithValue(t.Context(), passKey{}, pass))
	if _, err := command(r, fsm.OpTokenPut, fsm.TokenPut{}); model.KindOf(err) != model.Forbidden {
		t.Errorf("a token: %v", err)
	}
	c, err := command(r, fsm.OpParamSet, fsm.ParamSet{Profile: "p1", Key: "k", Value: json.Number("1")})
	if err != nil || c.Op != fsm.OpJobWrite || !strings.Contains(string(c.Body), `"op":"param.set"`) || !strings.Contains(string(c.Body), `"epoch":1`) {
		t.Errorf("a param: %s %s: %v", c.Op, c.Body, err)
	}
}
