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

	"github.com/theseusd/theseus/cluster/health"
	"github.com/theseusd/theseus/cluster/join"
	"github.com/theseusd/theseus/cluster/membership"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestAJoinerIsRefusedForAReason(t *testing.T) {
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
	old := model.Token{Hash: join.HashSecret("old"), Join: true, Expires: "2020-01-01T00:00:00Z"}
	login := model.Token{Hash: join.HashSecret("login"), User: "admin", Expires: time.Now().Add(time.Hour).UTC().Format(time.RFC3339)}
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
		{"no token at all", "hello", nil, "this is not a join token"},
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
		err := m.tryOpen(Config{Join: &join.Invitation{URL: h.members[0].api.URL, Token: c.token}})
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "join https://") {
			t.Errorf("%s: got %v, want one at its enrolment with %q", c.name, err, c.want)
		}
	}
	if peers := n.raft.Servers(); len(peers) != 1 {
		t.Errorf("somebody slipped in: %v", peers)
	}
}

// It would have to stop at the first record that it cannot read.
func TestAJoinerThatCannotReadTheClusterIsRefusedBeforeItIsSentAnything(t *testing.T) {
	h := newCluster(t, 1)
	n := h.members[0].node
	token, _, err := n.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	_, err = n.Propose(h.ctx(), fsm.New(fsm.OpClusterLevel, fsm.ClusterLevel{Before: fsm.Level, Level: 99}))
	must(t, err)
	m := h.add("n2")

	err = m.tryOpen(Config{Join: &join.Invitation{URL: h.members[0].api.URL, Token: token}})

	if err == nil || !strings.Contains(err.Error(), "the cluster is at 99: start n2 with the theseusd that the members run") {
		t.Errorf("got %v", err)
	}
	if peers := n.raft.Servers(); len(peers) != 1 {
		t.Errorf("it slipped in: %v", peers)
	}
}

// The cluster may have gone on since it enrolled.
func TestAJoinerThatTheClusterOutranSinceItEnrolledIsRefused(t *testing.T) {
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
	h.shouldHave("n1", "n2")
}

// inUpgrade puts an upgrade of that phase into the records.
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

func TestMembershipIsFrozenDuringAnUpgradeButForTheDead(t *testing.T) {
	h := newCluster(t, 3)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	h.inUpgrade(model.PhaseRolling)
	err = h.add("n4").tryOpen(Config{Join: &join.Invitation{URL: h.members[0].api.URL, Token: token}})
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

func TestS21MembersMayJoinInTheSoakUntilARollbackIsAskedFor(t *testing.T) {
	for by, says := range map[string]string{"": "", "admin": "frozen while the upgrade to 1.1.0 is rolled back"} {
		h := newCluster(t, 1)
		h.withUpgrade(model.Upgrade{Phase: model.PhaseFinished, Options: model.Options{Soak: time.Hour}, Rollback: by})
		err := h.members[0].store.View(membership.Frozen)
		if says == "" && err != nil || says != "" && (err == nil || !strings.Contains(err.Error(), says)) {
			t.Errorf("asked by %q: %v, want %q", by, err, says)
		}
	}
}

func TestRemovingMembersDownToOne(t *testing.T) {
	h := newCluster(t, 3)
	must(t, h.members[1].node.Remove(h.ctx(), "n1")) // the leader: hands over first
	h.shouldHave("n2", "n3")
	leader := h.leader()
	must(t, leader.node.Remove(h.ctx(), leader.self.ID)) // the leader again, of two
	h.leader().write("alone")
	err := h.leader().node.Remove(h.ctx(), h.leader().self.Name)
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "no other to lead") {
		t.Errorf("remove the last: %v", err)
	}
	if err := h.leader().node.Remove(h.ctx(), "nobody"); model.KindOf(err) != model.NotFound {
		t.Errorf("remove nobody: %v", err)
	}
}

func (h *harness) shouldHave(names ...string) {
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
			h.t.Errorf("the records still know %s", name)
		}
	}
}

func TestARemovalThatWouldCostTheMajorityIsRefused(t *testing.T) {
	h := newCluster(t, 3)
	h.members[2].kill()
	err := h.members[0].node.Remove(h.ctx(), "n2")
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "only 1 answer") {
		t.Errorf("got %v", err)
	}
	must(t, h.members[0].node.Remove(h.ctx(), "n3"))
	h.members[1].write("two are enough")
}

func TestARemovedMemberIsNotLetInAgain(t *testing.T) {
	h := newCluster(t, 3)
	gone := h.members[2]
	must(t, h.members[0].node.Remove(h.ctx(), "n3"))
	err := h.members[2].node.calls.Post(h.ctx(), h.members[0].self.ID, health.PathPing, []byte("{}"), nil)
	if model.KindOf(err) != model.Forbidden {
		t.Errorf("its call was answered: %v", err)
	}
	if !gone.node.Removed() {
		t.Error("it takes itself for a member")
	}
	if h.members[1].node.Removed() {
		t.Error("another takes itself for removed")
	}
	gone.kill()
	h.members[1].write("without it")
	gone.start(Config{})
	if !gone.node.Removed() {
		t.Error("after a restart it takes itself for a member")
	}
}

// Nobody could tell it, and raft does not send to it any more.
func TestAMemberThatWasDownWhenItWasRemovedHearsOfItFromTheLeader(t *testing.T) {
	h := newCluster(t, 3)
	leader, follower, gone := h.members[0], h.members[1], h.members[2]
	gone.kill()
	must(t, leader.node.Remove(h.ctx(), "n3"))
	must(t, follower.node.ReadIndex(h.ctx()))
	refuses := func(m *member) error {
		if err := gone.node.Ping(h.ctx(), m.self.ID); model.KindOf(err) != model.Forbidden {
			return fmt.Errorf("%s answers it: %v", m.self.Name, err)
		}
		return nil
	}
	leader.kill() // or it tells first
	gone.start(Config{})
	must(t, refuses(follower))
	if gone.node.Removed() {
		t.Error("it believes one that may not have heard yet who joined")
	}
	leader.start(Config{})
	eventually(t, "it takes itself for removed", func() error {
		if err := errors.Join(refuses(leader), refuses(follower)); err != nil {
			return err
		}
		if !gone.node.Removed() {
			return errors.New("it does not")
		}
		return nil
	})
}

// A leader that was cut off may not know who has joined since.
func TestAMemberWithALeaderIsNotTurnedAwayByAnother(t *testing.T) {
	h := newCluster(t, 2)
	n := h.members[1].node
	h.sameRecords()
	n.health.TurnedAway()
	if n.Removed() {
		t.Error("it takes itself for removed")
	}
	h.members[0].kill()
	eventually(t, "there is no leader", func() error {
		if id, led := n.Leader(); led || n.Removed() {
			return fmt.Errorf("it takes %q for one", id)
		}
		return nil
	})
	if n.Removed() {
		t.Error("without a leader it takes itself for removed")
	}
	h.members[0].start(Config{})
	h.leader()
}

// The removal was not committed, say, and another leads that does not know of it.
func TestALeaderThatTurnsUpAfterAllUndoesThatItWasTurnedAway(t *testing.T) {
	h := newCluster(t, 3)
	h.sameRecords()
	for _, m := range h.members {
		m.kill()
	}
	m := h.members[2]
	m.start(Config{})
	m.node.health.TurnedAway()
	if !m.node.Removed() {
		t.Error("it takes itself for a member")
	}

	h.members[0].start(Config{})
	h.members[1].start(Config{})

	h.leader()
	eventually(t, "it takes itself for a member again", func() error {
		if m.node.Removed() {
			return errors.New("it takes itself for removed")
		}
		return nil
	})
	m.write("still in")
}

func TestAJoinerThatDiedOnTheWayGoesOnWithoutItsToken(t *testing.T) {
	h := newCluster(t, 2)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	m := h.add("n3")
	h.enrolOnly(m, token)
	m.start(Config{Join: &join.Invitation{URL: "https://127.0.0.1:1", Token: "worthless"}})
	h.shouldHave("n1", "n2", "n3")
	m.kill()
	m.start(Config{Join: &join.Invitation{URL: "https://127.0.0.1:1", Token: "worthless"}}) // the same command line, as a member
	m.write("still in")
}

// enrolOnly takes a joiner as far as its certificate.
func (h *harness) enrolOnly(m *member, token string) {
	h.t.Helper()
	keys, err := pki.OpenKeys(m.dir)
	must(h.t, err)
	c := Config{Keys: keys, Dir: m.dir, Self: m.self, Log: m.log, Join: &join.Invitation{URL: h.members[0].api.URL, Token: token}}
	peers, err := c.enrol(h.ctx())
	must(h.t, err)
	if n := len(h.leader().node.raft.Servers()); len(peers) != n {
		h.t.Fatalf("enrolled with %d peers of %d", len(peers), n)
	}
}

func TestAJoinTokenIsKeptAsAHashAndExpires(t *testing.T) {
	h := newCluster(t, 1)
	token, expires, err := h.members[0].node.NewJoinToken(h.ctx(), 2*time.Hour, 0)
	must(t, err)
	if left := time.Until(expires); left > 2*time.Hour || left < time.Hour {
		t.Errorf("it lasts %s", left)
	}
	_, secret, err := join.SplitToken(token)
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
		t.Error("there are no entries of the log")
	}
	if _, _, err := h.members[0].node.NewJoinToken(h.ctx(), 31*24*time.Hour, 0); model.KindOf(err) != model.Malformed {
		t.Errorf("a token for ever: %v", err)
	}
}

// What a cluster's level is too low for is known before the joiner is a member.
func TestWhoCannotReadTheClustersLevelIsNotAdded(t *testing.T) {
	h := newCluster(t, 1)
	through := h.members[0]
	token, _, err := through.node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	earlier := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q join.Request
		err := json.NewDecoder(r.Body).Decode(&q)
		answer, refused := through.node.Enrol(r.Context(), q)
		if err != nil || refused != nil || answer.Level != fsm.Level {
			t.Errorf("it answers %+v: %v, %v", answer, err, refused)
		}
		answer.Level = fsm.FirstLevel - 1
		json.NewEncoder(w).Encode(answer)
	}))
	earlier.TLS = &tls.Config{GetCertificate: through.keys.ServerCertificate}
	earlier.StartTLS()
	defer earlier.Close()
	earlier.TLS.Certificates = nil

	err = h.add("n2").tryOpen(Config{Join: &join.Invitation{URL: earlier.URL, Token: token}})

	if err == nil || !strings.Contains(err.Error(), "older than the first release") {
		t.Errorf("it joins: %v", err)
	}
	if n := len(through.node.Voters()); n != 1 {
		t.Errorf("%d members vote", n)
	}
	h.shouldHave("n1")
}

// The leader that adds a joiner may be another one before the end: that one adds it then.
func TestAJoinOutlivesChangesOfLeader(t *testing.T) {
	h := newCluster(t, 3)
	three := slices.Clone(h.members) // the joiner will be one of the others
	joined, moving := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(moving)
		for i := 0; ; i++ {
			select {
			case <-joined:
				return
			default:
				three[0].node.HandOver(h.ctx(), three[i%3].self.Name) // it may be late
			}
		}
	}()
	h.join("n4")
	close(joined)
	<-moving
}
