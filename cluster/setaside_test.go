package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
)

// joinFor returns an invitation to h's cluster.
func (h *harness) joinFor() pki.Invitation {
	h.t.Helper()
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(h.t, err)
	return pki.Invitation{URL: h.members[0].api.URL, Token: token}
}

func (m *member) setAside(j pki.Invitation) (dirs []string, err error) {
	m.t.Helper()
	err = datadir.SetAside(m.dir, j, m.log)
	dirs, bad := filepath.Glob(filepath.Join(m.dir, "before-join-*"))
	must(m.t, bad)
	return dirs, err
}

func TestJoin_MemberSetsOldClusterDataAside(t *testing.T) {
	t.Parallel()
	here, there := newCluster(t, 2), newCluster(t, 1)
	m := there.members[0]
	m.write("mine")
	m.kill()
	dirs, err := m.setAside(here.joinFor())
	must(t, err)
	if len(dirs) != 1 {
		t.Fatalf("put aside in %v", dirs)
	}
	for _, name := range []string{"state", "tls", "member.json"} {
		if _, err := os.Stat(filepath.Join(dirs[0], name)); err != nil {
			t.Error(err)
		}
	}
	id, err := datadir.LoadIdentity(m.dir)
	must(t, err)
	if id.ID == m.self.ID {
		t.Error("the member kept its old identity")
	}
	m.self.ID, m.self.Incarnation, m.self.Name, m.self.API = id.ID, id.Incarnation, "newcomer", "https://newcomer:8092"
	j := here.joinFor()
	m.start(Config{Join: &j})
	here.members[0].write("theirs")
	must(t, m.node.ReadIndex(here.ctx()))
	if diff := cmp.Diff([]string{"theirs"}, m.profiles()); diff != "" {
		t.Error(diff)
	}
	m.kill()
	if again, err := m.setAside(here.joinFor()); err != nil || len(again) != 1 {
		t.Errorf("second SetAside: %v, %v", again, err)
	}
}

func TestSetAside_KeepsDataUnlessJoiningOtherCluster(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	j := h.joinFor()
	for what, j := range map[string]pki.Invitation{"its own cluster's token": j, "a malformed token": {URL: j.URL, Token: "x"}, "no join": {}} {
		if dirs, err := h.members[0].setAside(j); err != nil || len(dirs) > 0 {
			t.Errorf("%s: %v, %v", what, dirs, err)
		}
	}
}

func TestJoin_RefusedForMemberOfLargerCluster(t *testing.T) {
	t.Parallel()
	here, there := newCluster(t, 1), newCluster(t, 3)
	m := there.members[1]
	must(t, m.node.ReadIndex(there.ctx())) // so that it has the third member's record
	m.kill()
	dirs, err := m.setAside(here.joinFor())
	if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "of 3 members") || len(dirs) > 0 {
		t.Errorf("got %v, %v", dirs, err)
	}
}

// A joiner can be refused at enrolment or when it asks to be added. Either way its data is restored. If the
// process is killed first, the next start restores it.
func TestJoin_RefusalRestoresOldData(t *testing.T) {
	t.Parallel()
	for accepted := range 4 {
		accepted, killed := accepted%2, accepted > 1
		here, there := newCluster(t, 1), newCluster(t, 1)
		m := there.members[0]
		m.write("mine")
		before := m.self
		asked := 0
		here.members[0].mayJoin = func(_, _ string) error {
			if asked++; asked <= accepted {
				return nil
			}
			return errors.New("not this one")
		}
		m.kill()
		j := here.joinFor()
		must(t, datadir.SetAside(m.dir, j, m.log))
		id, err := datadir.LoadIdentity(m.dir)
		must(t, err)
		m.self.ID, m.self.Incarnation, m.self.Name, m.self.API = id.ID, id.Incarnation, "newcomer", "https://newcomer:8092"
		m.listen(m.self.Raft)
		if err := m.tryOpen(Config{Join: &j}); err == nil || !strings.Contains(err.Error(), "not this one") {
			t.Fatalf("accepted %d times: joining ended with %v", accepted, err)
		}
		if killed {
			must(t, datadir.SetAside(m.dir, pki.Invitation{}, m.log))
		} else {
			must(t, datadir.EndAside(m.dir, m.log))
		}
		if left := datadir.LastAside(m.dir); left != "" {
			t.Errorf("accepted %d times: %s is left", accepted, left)
		}
		m.listener.Close()
		m.self, m.listener = before, nil
		m.start(Config{})
		if diff := cmp.Diff([]string{"mine"}, m.profiles()); diff != "" {
			t.Errorf("accepted %d times: %s", accepted, diff)
		}
	}
}
