package cluster

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestJoin_Refusals(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	h.members[0].mayJoin = func(cluster, joiner string) error {
		if joiner == "3.0.0" {
			return fmt.Errorf("%s → %s is too far", cluster, joiner)
		}
		return nil
	}
	good, _, err := n.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	print, secret, _ := strings.Cut(good, ".")
	old := model.Token{Hash: pki.HashSecret("old"), Join: true, Expires: "2020-01-01T00:00:00Z"}
	login := model.Token{Hash: pki.HashSecret("login"), User: "admin", Expires: time.Now().Add(time.Hour).UTC().Format(time.RFC3339)}
	for _, token := range []model.Token{old, login} {
		_, err := n.Propose(h.ctx(), fsm.New(fsm.OpTokenPut, fsm.TokenPut{Token: token}))
		must(t, err)
	}
	for _, c := range []struct {
		name  string
		token string
		what  func(*model.Member)
		want  string
	}{
		{"a token of another cluster", strings.Repeat("00", 32) + "." + secret, nil, "does not belong to the cluster"},
		{"a token with another secret", print + ".wrong", nil, "has expired"},
		{"a token that has expired", print + ".old", nil, "has expired"},
		{"a login token", print + ".login", nil, "has expired"},
		{"a malformed token", "hello", nil, "this is not a join token"},
		{"another member's name", good, func(m *model.Member) { m.Name = "n1" }, "already has the name n1"},
		{"another member's API address", good, func(m *model.Member) { m.API = "https://n1:8092" }, "already has the API address"},
		{"another member's raft address", good, func(m *model.Member) { m.Raft = h.members[0].self.Raft }, "already has the member address"},
		{"a copied data directory", good, func(m *model.Member) { m.ID = h.members[0].self.ID }, "copied or restored"},
		{"a version that the rules do not allow", good, func(m *model.Member) { m.Version = "3.0.0" }, "1.0.0 → 3.0.0 is too far"},
		{"too old a version", good, func(m *model.Member) { m.Version = "0.9.0" }, "the cluster is at 1.0.0"},
	} {
		m := h.add("joiner")
		if c.what != nil {
			c.what(&m.self)
		}
		err := m.tryOpen(Config{Join: &pki.Invitation{URL: h.members[0].api.URL, Token: c.token}})
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "join https://") {
			t.Errorf("%s: got %v, want an enrolment error with %q", c.name, err, c.want)
		}
	}
	if peers := n.raft.Servers(); len(peers) != 1 {
		t.Errorf("a refused joiner was added: %v", peers)
	}
}

// The joiner is refused before it gets any entries, as it would stop at the first unreadable one.
func TestJoin_ClusterLevelTooNew(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	token, _, err := n.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	_, err = n.Propose(h.ctx(), fsm.New(fsm.OpClusterLevel, fsm.ClusterLevel{Before: fsm.Level, Level: 99}))
	must(t, err)
	m := h.add("n2")

	err = m.tryOpen(Config{Join: &pki.Invitation{URL: h.members[0].api.URL, Token: token}})

	if err == nil || !strings.Contains(err.Error(), "the cluster is at 99: start n2 with the theseusd that the members run") {
		t.Errorf("got %v", err)
	}
	if peers := n.raft.Servers(); len(peers) != 1 {
		t.Errorf("the refused joiner was added: %v", peers)
	}
}

// The join rules are checked again, because the cluster may have been upgraded since the enrolment.
func TestJoin_RulesRecheckedAfterEnrol(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	n := h.members[0].node
	token, _, err := n.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	m := h.add("n3")
	h.enrolOnly(m, token)
	h.members[0].mayJoin = func(cluster, joiner string) error { return errors.New("too far by now") }
	h.members[1].mayJoin = h.members[0].mayJoin

	err = m.tryOpen(Config{})

	if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "too far by now") {
		t.Errorf("got %v", err)
	}
	h.wantMembers("n1", "n2")
}

// inUpgrade records an upgrade in the given phase.
func (h *harness) inUpgrade(phase model.Phase) { h.withUpgrade(model.Upgrade{Phase: phase}) }

func (h *harness) withUpgrade(u model.Upgrade) {
	h.t.Helper()
	a := model.Archive{Digest: strings.Repeat("ab", 32), Size: 1, Version: "1.1.0"}
	u.ID, u.Archive = "s", a
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: a}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "s", Upgrade: u}),
	} {
		answer, err := h.members[0].node.Propose(h.ctx(), c)
		must(h.t, errors.Join(err, answer.Err()))
	}
}

// During an upgrade, only dead members can be removed.
func TestMembership_ChangesRefusedDuringUpgrade(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	h.inUpgrade(model.PhaseRolling)
	err = h.add("n4").tryOpen(Config{Join: &pki.Invitation{URL: h.members[0].api.URL, Token: token}})
	if err == nil || !strings.Contains(err.Error(), "membership is frozen while the upgrade to 1.1.0 is rolling") {
		t.Errorf("join: %v", err)
	}
	err = h.members[1].node.Remove(h.ctx(), "n3")
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "frozen") {
		t.Errorf("remove a live member: %v", err)
	}
	h.members[2].kill()
	must(t, h.members[1].node.Remove(h.ctx(), "n3"))
	if got := len(h.members[0].node.Voters()); got != 2 {
		t.Errorf("%d voters are left", got)
	}
}

// Members may join during the soak, until a rollback is requested (rule S21).
func TestJoin_AllowedDuringSoak(t *testing.T) {
	t.Parallel()
	for by, wantErr := range map[string]string{"": "", "admin": "frozen while the upgrade to 1.1.0 is rolled back"} {
		h := newCluster(t, 1)
		h.withUpgrade(model.Upgrade{Phase: model.PhaseFinished, Options: model.Options{Soak: time.Hour}, Rollback: by})
		err := h.members[0].store.View(membershipFrozen)
		if wantErr == "" && err != nil || wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr)) {
			t.Errorf("rollback requested by %q: got %v, want %q", by, err, wantErr)
		}
	}
}

func TestRemove_DownToOneMember(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	must(t, h.members[1].node.Remove(h.ctx(), "n1")) // the leader, which transfers leadership first
	h.wantMembers("n2", "n3")
	leader := h.leader()
	must(t, leader.node.Remove(h.ctx(), leader.self.ID)) // the leader again, now one of two
	h.leader().write("alone")
	err := h.leader().node.Remove(h.ctx(), h.leader().self.Name)
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "no other member can take over") {
		t.Errorf("remove the last: %v", err)
	}
	if err := h.leader().node.Remove(h.ctx(), "nobody"); model.KindOf(err) != model.NotFound {
		t.Errorf("remove an unknown member: %v", err)
	}
}

func (h *harness) wantMembers(names ...string) {
	h.t.Helper()
	leader := h.leader()
	var got []string
	must(h.t, leader.store.View(func(v *fsm.View) error {
		members, err := v.Members()
		for _, m := range members {
			got = append(got, m.Name)
		}
		return err
	}))
	for _, m := range h.members {
		_, voter := leader.node.raft.Server(m.self.ID)
		if want := strings.Contains(strings.Join(names, " "), m.self.Name); voter != want {
			h.t.Errorf("%s in raft's configuration: %v, want %v", m.self.Name, voter, want)
		}
	}
	for _, name := range got {
		if !strings.Contains(strings.Join(names, " "), name) {
			h.t.Errorf("%s is still in the records", name)
		}
	}
}

func TestRemove_WouldLoseQuorum(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[2].kill()
	err := h.members[0].node.Remove(h.ctx(), "n2")
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "only 1 answer") {
		t.Errorf("got %v", err)
	}
	must(t, h.members[0].node.Remove(h.ctx(), "n3"))
	h.members[1].write("two are enough")
}

func TestRemove_MemberDoesNotRejoin(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	gone := h.members[2]
	must(t, h.members[0].node.Remove(h.ctx(), "n3"))
	err := h.members[2].node.calls.Post(h.ctx(), h.members[0].self.ID, pathPing, []byte("{}"), nil)
	if model.KindOf(err) != model.Forbidden {
		t.Errorf("the removed member's call: got %v, want Forbidden", err)
	}
	if !gone.node.Removed() {
		t.Error("Removed() = false, want true")
	}
	if h.members[1].node.Removed() {
		t.Error("another member reports that it was removed")
	}
	gone.kill()
	h.members[1].write("without it")
	gone.start(Config{})
	if !gone.node.Removed() {
		t.Error("Removed() = false after a restart")
	}
}

// The member missed the notification, and Raft no longer replicates to it. It learns of its removal from the
// leader.
func TestRemove_WhileMemberIsDown(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader, follower, gone := h.members[0], h.members[1], h.members[2]
	gone.kill()
	must(t, leader.node.Remove(h.ctx(), "n3"))
	must(t, follower.node.ReadIndex(h.ctx()))
	refuses := func(m *member) error {
		if err := gone.node.Ping(h.ctx(), m.self.ID); model.KindOf(err) != model.Forbidden {
			return fmt.Errorf("%s: got %v, want Forbidden", m.self.Name, err)
		}
		return nil
	}
	leader.kill() // otherwise the leader would refuse it first
	gone.start(Config{})
	must(t, refuses(follower))
	if gone.node.Removed() {
		t.Error("Removed() = true after a refusal by a follower")
	}
	leader.start(Config{})
	eventually(t, "the member learns of its removal", func() error {
		if err := errors.Join(refuses(leader), refuses(follower)); err != nil {
			return err
		}
		if !gone.node.Removed() {
			return errors.New("Removed() = false")
		}
		return nil
	})
}

// A member that has a leader ignores a reply that says it was removed, because the reply may come from a
// partitioned former leader.
func TestRemovalNotice_IgnoredWithLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	n := h.members[1].node
	h.sameRecords()
	n.turnedAway()
	if n.Removed() {
		t.Error("Removed() = true, want false")
	}
	h.members[0].kill()
	eventually(t, "there is no leader", func() error {
		if id, led := n.Leader(); led || n.Removed() {
			return fmt.Errorf("the leader is %q", id)
		}
		return nil
	})
	if n.Removed() {
		t.Error("Removed() = true without a leader")
	}
	h.members[0].start(Config{})
	h.leader()
}

// Contact with a new leader clears the removal notice, because the removal may never have been committed.
func TestRemovalNotice_ClearedByNewLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.sameRecords()
	for _, m := range h.members {
		m.kill()
	}
	m := h.members[2]
	m.start(Config{})
	m.node.turnedAway()
	if !m.node.Removed() {
		t.Error("Removed() = false, want true")
	}

	h.members[0].start(Config{})
	h.members[1].start(Config{})

	h.leader()
	eventually(t, "Removed() is false again", func() error {
		if m.node.Removed() {
			return errors.New("Removed() = true, want false")
		}
		return nil
	})
	m.write("still in")
}

func TestJoin_ResumesWithoutToken(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	m := h.add("n3")
	h.enrolOnly(m, token)
	m.start(Config{Join: &pki.Invitation{URL: "https://127.0.0.1:1", Token: "worthless"}})
	h.wantMembers("n1", "n2", "n3")
	m.kill()
	m.start(Config{Join: &pki.Invitation{URL: "https://127.0.0.1:1", Token: "worthless"}}) // a member restarts with the same command line
	m.write("still in")
}

func TestJoin_LeaderJoinedAfterEnrolment(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	m := h.add("n2")
	h.enrolOnly(m, token)
	h.join("n3")
	must(t, h.members[0].node.HandOver(h.ctx(), "n3"))
	m.start(Config{})
	h.wantMembers("n1", "n2", "n3")
}

// enrolOnly enrols a joiner without adding it.
func (h *harness) enrolOnly(m *member, token string) {
	h.t.Helper()
	keys, err := pki.OpenKeys(m.dir)
	must(h.t, err)
	c := Config{Keys: keys, Dir: m.dir, Self: m.self, Log: m.log, Join: &pki.Invitation{URL: h.members[0].api.URL, Token: token}}
	peers, err := c.enrol(h.ctx())
	must(h.t, err)
	if n := len(h.leader().node.raft.Servers()); len(peers) != n {
		h.t.Fatalf("enrolled with %d peers of %d", len(peers), n)
	}
}

func TestJoinToken_HashedAndExpiring(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	token, expires, err := h.members[0].node.NewJoinToken(h.ctx(), 2*time.Hour, 0)
	must(t, err)
	if left := time.Until(expires); left > 2*time.Hour || left < time.Hour {
		t.Errorf("the token expires in %s", left)
	}
	_, secret, err := pki.SplitJoinToken(token)
	must(t, err)
	files, err := filepath.Glob(h.members[0].dir + "/raft-wal/*")
	must(t, err)
	for _, file := range append(files, h.members[0].dir+"/raft.db") {
		raw, err := os.ReadFile(file)
		must(t, err)
		if strings.Contains(string(raw), secret) {
			t.Errorf("%s holds the secret of a join token", file)
		}
	}
	if len(files) == 0 {
		t.Error("no log segments found")
	}
	if _, _, err := h.members[0].node.NewJoinToken(h.ctx(), 31*24*time.Hour, 0); model.KindOf(err) != model.Malformed {
		t.Errorf("a token for 31 days: got %v, want Malformed", err)
	}
}

// A joiner detects an unsupported protocol level before it becomes a member.
func TestJoin_ClusterLevelTooOld(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	through := h.members[0]
	token, _, err := through.node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	earlier := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q pki.JoinRequest
		err := json.NewDecoder(r.Body).Decode(&q)
		answer, refused := through.node.Enrol(r.Context(), q)
		if err != nil || refused != nil || answer.Level != fsm.Level {
			t.Errorf("Enrol returned %+v: %v, %v", answer, err, refused)
		}
		answer.Level = fsm.OldestLevel - 1
		json.NewEncoder(w).Encode(answer)
	}))
	earlier.TLS = &tls.Config{GetCertificate: through.keys.ServerCertificate}
	earlier.StartTLS()
	defer earlier.Close()
	earlier.TLS.Certificates = nil

	err = h.add("n2").tryOpen(Config{Join: &pki.Invitation{URL: earlier.URL, Token: token}})

	if err == nil || !strings.Contains(err.Error(), "the cluster is older than release 1.8") {
		t.Errorf("got %v, want an error about the protocol level", err)
	}
	if n := len(through.node.Voters()); n != 1 {
		t.Errorf("got %d voters", n)
	}
	h.wantMembers("n1")
}

// If the leader changes during a join, the new leader completes it.
func TestJoin_DuringLeaderChanges(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	three := slices.Clone(h.members) // cloned, because the join appends to h.members
	joined, moving := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(moving)
		for i := 0; ; i++ {
			select {
			case <-joined:
				return
			default:
				three[0].node.HandOver(h.ctx(), three[i%3].self.Name) // errors do not matter here
			}
		}
	}()
	h.join("n4")
	close(joined)
	<-moving
}
