//go:build thorough

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

// Release 1.5 leaves a proven version that n3 has missed, a withheld one, and a paused patch that has most of its bake behind it.
func TestRelease_ProofsAndBake(t *testing.T) {
	t.Parallel()
	l := newLevel10Lab(t)
	n3 := l.Hosts[2]
	awaitEnd := func() {
		awaitAnswer(l, runsPath, func(all []model.Run) bool { return all[0].Status != "working" })
	}
	l.publish(toolDeb("1"))
	l.onEach("apt-get update -qq; apt-get install -y -qq tool")
	l.on(n3, "theseus host disable")
	l.theseus(0, "host withhold kv --reason crashes")
	l.publish(notesDeb("1.1.0", ""))
	l.openWindow(1)
	l.awaitNewestRun(model.RunBaking)
	awaitEnd()
	l.publish(toolDeb("2"))
	l.openWindow(2)
	id := l.awaitNewestRun(model.RunBaking)
	l.theseus(0, "run pause "+id)
	time.Sleep(30 * time.Second) // the bake goes on; if this time were lost, n2 would leave the update out

	for _, h := range l.Hosts {
		l.replaceHelper(h)
		l.replaceMember(h)
	}
	l.awaitAllFeatures()
	l.wantWithheld("kv")
	l.on(n3, "apt-get update -qq; THESEUS_UNDO=false theseus host enable")
	notes := awaitAnswer(l, "/api/v3/hosts/updates", func(all model.HostUpdates) bool {
		return slices.ContainsFunc(all.Updates, func(u model.PendingUpdate) bool { return u.Source == "notes" && len(u.Installed) > 0 })
	}).Updates[0]
	if notes.State != model.UpdateProven {
		t.Errorf("got %+v", notes)
	}
	l.theseus(0, "run resume "+id)
	awaitEnd()
	wantWords(t, l.on(l.Hosts[1], "dpkg-query --show tool"), "2")
	l.openWindow(3)
	awaitAnswer(l, "/api/v3/hosts/updates", func(all model.HostUpdates) bool { return len(all.Updates) == 0 })
	l.wantVersions("notes", everywhere("1.1.0"))
	l.wantVersions("tool", everywhere("2"))
}

// Release 1.5 leaves two suspects, and a first host that is to search among them.
func TestRelease_Search(t *testing.T) {
	t.Parallel()
	l := newLevel10Lab(t)
	l.publish(toolDeb("1"))
	l.onEach(`apt-get update -qq; apt-get install -y -qq tool; theseus host enable --undo
		echo 'healthy: "dpkg-query --show notes | grep 1.0.0"' >> /etc/theseus/host.yaml`)
	l.publish(notesDeb("1.1.0", ""), toolDeb("2"))
	const options = " --first n1 --bake 1s --probation 1s --health-wait 20s --no-reboot"
	l.on(l.Hosts[0], "! theseus host patch --yes"+options)
	l.wantWithheld("notes", "tool")

	for _, h := range l.Hosts {
		l.replaceHelper(h)
		l.replaceMember(h)
	}
	l.awaitAllFeatures()
	scheduled := &scheduledLab{hostLab: l, options: options}
	scheduled.openWindow()
	scheduled.awaitPatch("completed")
	l.wantWithheld("notes")
	l.wantVersions("notes", everywhere("1.0.0"))
	l.wantVersions("tool", everywhere("2"))
}

func newLevel10Lab(t *testing.T) hostLab {
	return newReleasedHostLab(t, released.All[slices.IndexFunc(released.All, func(r released.Release) bool { return r.Level == 10 })])
}
