package e2e

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// inbox is a webhook that keeps its messages in order. Like any receiver, it drops a repeated ID.
type inbox struct {
	mu       sync.Mutex // guards messages
	messages []model.Notice
}

func newInbox(t *testing.T, c *lab.Cluster, name string, flags ...string) *inbox {
	in := &inbox{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var call struct {
			Type string
			Data model.NoticeData
		}
		if json.NewDecoder(r.Body).Decode(&call) != nil {
			panic(http.ErrAbortHandler) // the sender was stopped, and the next leader repeats it
		}
		in.mu.Lock()
		defer in.mu.Unlock()
		id := r.Header.Get("Webhook-Id")
		if !slices.ContainsFunc(in.messages, func(n model.Notice) bool { return n.ID == id }) {
			in.messages = append(in.messages, model.Notice{ID: id, Type: call.Type, About: call.Data})
		}
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "url")
	check(t, os.WriteFile(file, []byte(server.URL), 0o600))
	must[string](t)(c.CLI(testContext(t), c.Members[0], append([]string{"notify", "set", name, "--url-file", file}, flags...)...))
	return in
}

func (in *inbox) all() []model.Notice {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.messages)
}

// await waits for a message of the given type about a member. For messages about backups, member is "".
func (in *inbox) await(t *testing.T, kind, member string) {
	t.Helper()
	check(t, lab.Until(testContext(t), kind+" "+member, func() (bool, error) {
		return slices.ContainsFunc(in.all(), func(n model.Notice) bool { return n.Type == kind && n.About.Member == member }), nil
	}))
}

// Each kind of trouble causes one notification when it begins and one when it ends, even across a change of
// leader. A busy machine may cause other troubles, whose notifications must come in pairs too.
func TestTroubles_NotifiedAtStartAndEnd(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, func(p *lab.Plan) { p.Env = append(p.Env, "THESEUS_TROUBLE_GRACE=1s") })
	ctx := testContext(t)
	all, filtered := newInbox(t, c, "all"), newInbox(t, c, "backups", "--events", model.NoticeBackupFailed)
	first, second, last := kv.Hosts[0], kv.Hosts[1], kv.Hosts[2]
	run := func(args ...string) { t.Helper(); must[string](t)(c.CLI(ctx, first.Member, args...)) }

	link := first.Root() + "/opt/kv"
	target, tree := must[string](t)(os.Readlink(link)), must[string](t)(filepath.EvalSymlinks(link))
	relink := func(to string) { check(t, os.Symlink(to, link+".new")); check(t, os.Rename(link+".new", link)) }
	relink(tree)
	check(t, second.Command(ctx, "stop"))
	check(t, last.Stop(ctx))
	all.await(t, model.NoticeMemberDown, last.Name)
	all.await(t, model.NoticeServiceUnhealthy, second.Name)
	all.await(t, model.NoticeServiceDrift, first.Name)

	// By the time the new leader announces the next trouble, it would also have sent any duplicates of the
	// earlier ones.
	next := first.Member
	if leaderOf(t, c, next) == next {
		next = second.Member
	}
	running := *c
	running.Members = c.Members[:2]
	check(t, running.Transfer(ctx, next))
	for _, m := range c.Members {
		check(t, os.WriteFile(filepath.Join(m.Data(), "backups"), nil, 0o600)) // a file in the place of the directory
	}
	run("backup", "schedule", "set", "--every", "1s")
	all.await(t, model.NoticeBackupFailed, "")
	filtered.await(t, model.NoticeBackupFailed, "")

	for _, m := range c.Members {
		check(t, os.Remove(filepath.Join(m.Data(), "backups")))
	}
	relink(target)
	check(t, last.Start())
	run("service", "release", "kv", "--root", second.Root())
	all.await(t, model.NoticeBackupRecovered, "")
	all.await(t, model.NoticeMemberUp, last.Name)
	all.await(t, model.NoticeServiceHealthy, second.Name)
	all.await(t, model.NoticeServiceDriftOver, first.Name)

	open := map[string]model.Notice{} // by ID
	for _, n := range all.all() {
		t.Log(n.Type, n.About.Member, n.About.Reason)
		if _, known := open[n.Resolves()]; known {
			delete(open, n.Resolves())
			continue
		}
		for _, earlier := range open {
			if earlier.Type == n.Type && earlier.About.Member == n.About.Member {
				t.Errorf("%s of %s was announced twice", n.Type, cmp.Or(n.About.Member, "the cluster"))
			}
		}
		if open[n.ID] = n; n.Resolves() != "" {
			t.Errorf("%s ends a trouble that is not open: %+v", n.Type, n)
		}
	}
	if got := filtered.all(); slices.ContainsFunc(got, func(n model.Notice) bool { return n.Type != model.NoticeBackupFailed }) {
		t.Errorf("a receiver of backup.failed got %+v", got)
	}
}
