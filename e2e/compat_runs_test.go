package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
)

// A release with a single record of a run leaves a history, a failed patch and a schedule. Its CLI stays in use.
func TestRelease_FailedPatchAndSchedule(t *testing.T) {
	t.Parallel()
	r := released.All[slices.IndexFunc(released.All, func(r released.Release) bool { return r.Level == 8 })]
	l := newReleasedHostLab(t, r)
	l.publish(notesDeb("1.1.0", ""))
	l.theseus(0, patchNow)
	l.publish(kvDeb(t, "1.1.0", "exits", ""))
	l.theseus(1, patchNow+" --health-wait 2s")
	broken := l.wantOut(1)[0]
	l.begin(l.Hosts[0], "host", "schedule", time.Now().UTC().AddDate(0, 0, 3).Format("Mon")+" 02:00-05:00 UTC", "--security")(0)

	const history = "/api/v3/system/upgrade/history"
	completed := must[[]struct{ ID string }](t)(askHosts[[]struct{ ID string }](l, history))
	first := completed[len(completed)-1].ID
	answers := map[string]json.RawMessage{}
	for _, path := range []string{history, history + "/" + first + "/receipt", "/api/v3/hosts/schedule"} {
		answers[path] = l.curl(path)
	}
	failed, schedule := l.awaitEnd(), l.theseus(0, "host schedule")

	for _, h := range l.Hosts {
		l.replaceHelper(h)
		l.replaceMember(h)
	}
	l.awaitAllFeatures()
	for path, before := range answers {
		wantKept(t, path, before, l.curl(path))
	}
	now := l.awaitEnd()
	endsAs(t, now, model.OutcomeFailed, broken.Name, "kv 1.0.0 -> 1.1.0")
	wantWords(t, strings.Join(now.Transcript, "\n"), failed.Transcript...)
	wantWords(t, l.theseus(0, "host schedule"), schedule)
	wantWords(t, l.theseus(0, "system upgrade why"), broken.Name, "kv")
	wantWords(t, l.theseus(0, "system upgrade history"), target.Short(first))
	l.theseus(0, "system upgrade receipt "+first)
	runs := must[[]model.Run](t)(askHosts[[]model.Run](l, runsPath))
	if len(runs) != 2 || runs[0].Status != "failed" || runs[1].ID != first || runs[1].Kind != "patch" || len(runs[1].Hosts) != 3 {
		t.Errorf("the runs are %+v", runs)
	}
	wantWords(t, l.on(l.Hosts[0], "theseus run why -o table"), broken.Name, "kv") // this build's CLI

	wantWords(t, l.on(l.Hosts[0], "theseus host patch --dry-run --ignore unhealthy -o table"), "withheld: kv")
	wantWords(t, l.on(l.Hosts[0], "theseus host withhold -o table"), "kv", "1.1.0")
	l.publish(kvDeb(t, "1.1.1", "", ""))
	l.theseus(0, patchNow+" --ignore unhealthy")
	l.wantOut(3)
	runsKV(t, l.kv, "1.1.1", "1.1.1", "1.1.1")
	l.on(l.Hosts[0], "theseus run receipt "+l.awaitNewestRun(model.RunState(model.OutcomeCompleted)))
	l.receipt()
	l.curl("/api/v3/hosts/schedule", "-X", "DELETE")
	l.theseus(3, "host schedule")
}

// curl sends a request to n1, which must succeed.
func (l hostLab) curl(path string, args ...string) json.RawMessage {
	l.t.Helper()
	line := append(l.Enter(), "curl", "-fsS", "--cacert", l.shared("ca.pem"), "-u", "admin:"+l.password, "--noproxy", "*")
	line = append(append(line, args...), "https://"+l.Hosts[0].IP+":8092"+path)
	return json.RawMessage(must[string](l.t)(lab.Output(testContext(l.t), "/", nil, line[0], line[1:]...)))
}

// wantKept checks that a JSON value is unchanged, apart from new fields.
func wantKept(t *testing.T, path string, before, now json.RawMessage) {
	t.Helper()
	var oldFields, fields map[string]json.RawMessage
	var oldItems, items []json.RawMessage
	switch {
	case json.Unmarshal(before, &oldFields) == nil && json.Unmarshal(now, &fields) == nil:
		for name, old := range oldFields {
			wantKept(t, path+"."+name, old, fields[name])
		}
	case json.Unmarshal(before, &oldItems) == nil && json.Unmarshal(now, &items) == nil && len(items) == len(oldItems):
		for i, old := range oldItems {
			wantKept(t, path+"[]", old, items[i])
		}
	case !slices.Equal(before, now):
		t.Errorf("%s was %s, and is now %s", path, before, now)
	}
}
