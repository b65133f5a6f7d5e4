package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/stage"
)

func TestStage_Returns201IfNewAnd200IfAlreadyStaged(t *testing.T) {
	m := readyMember(t)
	const stagePath = "/api/v3/system/upgrade/stage"
	m.upgrader.came = stage.NewlyStaged
	m.want(t, "POST", stagePath, "bytes", 201, `{"Path":"sha256:00","Size":5}`)
	if string(m.upgrader.got) != "bytes" || m.upgrader.by != "admin" {
		t.Errorf("got %q by %q", m.upgrader.got, m.upgrader.by)
	}
	m.upgrader.came = stage.AlreadyStaged
	m.want(t, "POST", stagePath, "bytes", 200, "")
	m.upgrader.err = &model.Problem{Kind: model.Refused, Messages: []string{"n2: too small", "n3: no binary"}}
	m.want(t, "POST", stagePath, "bytes", 422, `{"Model":"system","Key":"upgrade/stage","Type":"ValidationError","Messages":["n2: too small","n3: no binary"],"Code":422}`)
}

func TestUnstage_ImmediateOrDeferred(t *testing.T) {
	m := readyMember(t)
	m.want(t, "DELETE", "/api/v3/system/upgrade/stage", "", 200, `{}`)
	m.upgrader.unstaged = model.Unstaged{Completed: "1.1.0"}
	m.want(t, "DELETE", "/api/v3/system/upgrade/stage", "", 200, `{"completed":"1.1.0"}`)
	m.upgrader.unstaged = model.Unstaged{Pending: true}
	m.want(t, "DELETE", "/api/v3/system/upgrade/stage", "", 202, `{}`)
}

func TestRun_PassesBodyAndReturnsState(t *testing.T) {
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{Name: model.TrackingProfile, Params: map[string]any{"status": "working"}}
	w := m.want(t, "POST", "/api/v3/system/upgrade/run", `{"deadline":"1h"}`, 202, "")
	if !strings.Contains(w.Body.String(), `"status":"working"`) || string(m.upgrader.got) != `{"deadline":"1h"}` {
		t.Errorf("got %q, answered %s", m.upgrader.got, w.Body)
	}
	m.want(t, "POST", "/api/v3/system/upgrade/run", "", 202, "")
}

func TestExec_ReturnsMemberState(t *testing.T) {
	m := readyMember(t)
	const exec = "/api/v3/system/upgrade/exec"
	w := m.do("POST", exec, "")
	if w.Code != 204 || w.Body.Len() > 0 || w.Header().Get("Content-Type") != "application/json" {
		t.Errorf("already there: %d %q", w.Code, w.Body)
	}
	m.upgrader.exec = control.ItsTurn
	m.want(t, "POST", exec, "", 202, `{}`)
	m.upgrader.err = model.Problemf(model.Conflict, "it is the turn of n2")
	m.want(t, "POST", exec, "", 409, "")
}

func TestStatus_CachedUntilChange(t *testing.T) {
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{Params: map[string]any{"status": "staged"}}
	for range 5 {
		m.want(t, "GET", "/api/v3/system/upgrade/status", "", 200, "")
	}
	if m.upgrader.asked != 1 {
		t.Errorf("rendered %d times", m.upgrader.asked)
	}
	m.upgrader.profile = &model.Profile{Params: map[string]any{"status": "working"}}
	must(t, m.cluster, fsm.OpProbe, fsm.Probe{})
	if got := m.want(t, "GET", "/api/v3/system/upgrade/status", "", 200, "").Body.String(); !strings.Contains(got, "working") {
		t.Errorf("stale status: %s", got)
	}
	m.upgrader.profile = nil
	must(t, m.cluster, fsm.OpProbe, fsm.Probe{})
	m.want(t, "GET", "/api/v3/system/upgrade/status", "", 404, "")

	m.upgrader.profile, m.upgrader.asked = &model.Profile{Params: map[string]any{"expected-end": "2026-11-21T10:00:00Z"}}, 0
	for range 2 {
		m.want(t, "GET", "/api/v3/system/upgrade/status", "", 200, "")
	}
	if m.upgrader.asked != 2 {
		t.Errorf("an expired page was rendered %d times", m.upgrader.asked)
	}
}

func TestConsensus_DelegatesToCluster(t *testing.T) {
	m := readyMember(t)
	const c = "/api/v3/system/consensus/"
	m.want(t, "GET", c+"id", "", 200, `"m1"`)
	m.want(t, "GET", c+"leader", "", 200, `"m1"`)
	m.want(t, "GET", c+"active", "", 200, `"m1"`)
	m.want(t, "POST", c+"tokens", "", 201, `{"Token":"print.secret","Expires":"1970-01-01T00:00:00Z"}`)
	m.want(t, "POST", c+"tokens", `{"ttl":"2h"}`, 201, `{"Token":"print.secret","Expires":"1970-01-01T02:00:00Z"}`)
	m.want(t, "POST", c+"tokens", `{"ttl":"-2h"}`, 400, "")
	m.want(t, "POST", c+"tokens", `{"ttl":"soon"}`, 400, "")
	m.want(t, "POST", c+"tokens", `{"ttl":"1m","uses":3}`, 201, "")
	m.want(t, "DELETE", c+"tokens/ab", "", 200, `{}`)
	w := m.want(t, "POST", c+"tokens", `{"TLL":"2h"}`, 400, "")
	if !strings.Contains(w.Body.String(), "TLL") {
		t.Errorf("the unknown field is not named: %s", w.Body)
	}
	m.want(t, "POST", c+"transfer", `{"to":"n2"}`, 202, `{}`)
	m.want(t, "POST", c+"transfer", ``, 202, `{}`)
	m.want(t, "DELETE", c+"node/n3", "", 200, `{}`)
	m.want(t, "GET", c+"ca", "", 200, `[{"Fingerprint":"ab","State":"current","Until":"2046-01-01T00:00:00Z","Pending":[],"Certificate":""}]`)
	m.want(t, "POST", c+"ca/rotate", "", 200, `{}`)
	m.want(t, "POST", c+"ca/retire", "", 200, `{}`)
	m.basic = "" // the join token is the only credential
	m.want(t, "POST", c+"enroll", joiner, 200, `{"CA":"","Certificate":"","ClusterID":"c1","Peers":[]}`)
	want := []string{"join token for 0s and 0", "join token for 2h0m0s and 0", "join token for 1m0s and 3", "revoke join token ab", "hand over to n2", "hand over to ", "remove n3", "rotate the CA", "retire the CA", "enrol m4 with tk"}
	if diff := cmp.Diff(want, m.cluster.asked); diff != "" {
		t.Errorf("asked:\n%s", diff)
	}
}

func TestJoinTokens_List(t *testing.T) {
	m := readyMember(t)
	must(t, m.cluster, fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Hash: "0123456789abcdef", By: "admin", Expires: "2999-01-01T00:00:00Z", Uses: 2}})
	must(t, m.cluster, fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Hash: "old", Expires: "2020-01-01T00:00:00Z", Uses: 1}})
	must(t, m.cluster, fsm.OpTokenPut, fsm.TokenPut{Token: model.Token{Hash: "level5", Join: true, Expires: "2999-01-01T00:00:00Z"}})
	must(t, m.cluster, fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{ID: "m2", Token: "0123456789abcdef"}})
	m.want(t, "GET", "/api/v3/system/consensus/tokens", "", 200, `[{"Name":"0123456789ab","By":"admin","Expires":"2999-01-01T00:00:00Z","Uses":2,"Used":1},`+
		`{"Name":"level5","By":"","Expires":"2999-01-01T00:00:00Z","Uses":0,"Used":0}]`)
}

func TestPeers_List(t *testing.T) {
	m := readyMember(t)
	var peers []model.Peer
	if err := json.Unmarshal(m.want(t, "GET", "/api/v3/system/consensus/peers", "", 200, "").Body.Bytes(), &peers); err != nil || len(peers) != 1 {
		t.Errorf("%v, %v", peers, err)
	}
}

// Digital Rebar's client was observed to accept these fields, and rejects any other.
func TestState_OnlyDigitalRebarFields(t *testing.T) {
	m := readyMember(t)
	must(t, m.cluster, fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "m1", API: "https://127.0.0.1:8092"}})
	must(t, m.cluster, fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "m2"}})
	want := map[string]any{"ActiveUri": "https://127.0.0.1:8092", "ApiUrl": "https://127.0.0.1:8092", "ConsensusAddr": "127.0.0.1:8093",
		"ConsensusEnabled": true, "ConsensusID": "m1", "ConsensusJoin": "https://127.0.0.1:8092", "Enabled": true, "HaID": "c1",
		"LoadBalanced": false, "Observer": false, "Passive": false, "Roots": []any{}, "ServerHostname": "n1", "Token": "",
		"Valid": true, "VirtAddr": "", "VirtInterface": "", "VirtInterfaceScript": ""}
	var got map[string]any
	if err := json.Unmarshal(m.want(t, "GET", "/api/v3/system/consensus/state", "", 200, "").Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want -, got +:\n%s", diff)
	}
}

func TestInfo_DescribesMember(t *testing.T) {
	m := readyMember(t)
	want := model.Info{Arch: "amd64", OS: "linux", Version: "1.0.0", ID: "m1", LocalID: "m1", HaID: "c1", ServerHostname: "n1",
		Address: "127.0.0.1", APIPort: 8092, HaIsActive: true, HaStatus: "Up", HaActiveID: "m1",
		Features: []string{"two-phase-rolling-upgrades"}, Errors: []string{}, ClusterVersion: "1.0.0"}
	var got model.Info
	if err := json.Unmarshal(m.want(t, "GET", "/api/v3/info", "", 200, "").Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("want -, got +:\n%s", diff)
	}
	m.cluster.noLead = true
	m.want(t, "GET", "/api/v3/system/consensus/leader", "", 503, "")
	if w := m.want(t, "GET", "/api/v3/info", "", 200, ""); !strings.Contains(w.Body.String(), `"ha_status":"Connecting"`) {
		t.Errorf("without a leader: %s", w.Body)
	}
}

func TestInfo_UpgradeFeatures(t *testing.T) {
	for _, row := range []struct {
		members   int
		contained bool
		want      string
	}{
		{1, false, `"features":["inline-upgrade","two-phase-rolling-upgrades"]`},
		{3, false, `"features":["two-phase-rolling-upgrades"]`},
		{1, true, `"features":[]`},
		{3, true, `"features":[]`},
	} {
		m := newMember(t)
		d := m.deps()
		d.Contained = row.contained
		m.SetReady(d)
		for i := range row.members {
			must(t, m.cluster, fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: fmt.Sprint("m", i+1), Name: fmt.Sprint("n", i+1)}})
		}
		if w := m.want(t, "GET", "/api/v3/info", "", 200, ""); !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%+v: %s", row, w.Body)
		}
	}
}

func TestNoLeader_ErrorPointsToRecoveryGuide(t *testing.T) {
	m := readyMember(t)
	m.cluster.noLead = true
	w := m.want(t, "GET", "/api/v3/system/consensus/leader", "", 503, "")
	for _, want := range []string{"theseus system ha peers", "docs/recovery.md"} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: without %q", w.Body, want)
		}
	}
}

func TestNoLeader_RetryAfter(t *testing.T) {
	m := readyMember(t)
	m.cluster.refuse = model.Problemf(model.Unavailable, "there is no leader")
	w := m.want(t, "POST", "/api/v3/profiles", sent, 503, "")
	if w.Header().Get("Retry-After") == "" {
		t.Errorf("no Retry-After")
	}
	m.cluster.refuse = errors.New("the inside")
	m.want(t, "POST", "/api/v3/profiles", sent, 500, "")
}
