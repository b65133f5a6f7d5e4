package wiring_test

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// event is either a call that a host has received, or a step that its member has recorded. Steps are written
// in brackets.
type event struct {
	host, what string
	at         time.Time
}

func (e event) String() string { return e.at.Format("04:05.000 ") + e.host + " " + e.what + "\n" }

// events returns the events of a host.
func (w *world) events(host string) (all []string) {
	for _, e := range w.story {
		if e.host == host {
			all = append(all, e.what)
		}
	}
	return all
}

// hostsOf returns the hosts of an event, in order.
func (w *world) hostsOf(what string) string {
	var hosts []string
	for _, e := range w.story {
		if e.what == what {
			hosts = append(hosts, e.host)
		}
	}
	return strings.Join(hosts, " ")
}

// when returns the time of a host's last event with the given name.
func (w *world) when(host, what string) time.Time {
	w.t.Helper()
	for _, e := range slices.Backward(w.story) {
		if e.host == host && e.what == what {
			return e.at
		}
	}
	w.t.Fatalf("%s has no event %q", host, what)
	return time.Time{}
}

func expect[T comparable](w *world, what string, got, want T) {
	w.t.Helper()
	if got != want {
		w.t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// expectText checks that a text contains a substring. An empty substring requires an empty text.
func (w *world) expectText(what, got, part string) {
	w.t.Helper()
	if !strings.Contains(got, part) || part == "" && got != "" {
		w.t.Errorf("%s:\n got %q\nwant %q", what, got, part)
	}
}

// expectStory compares a host's events with want, starting at the first event that equals want's first word.
func (w *world) expectStory(host, want string) {
	w.t.Helper()
	all := w.events(host)
	first, _, _ := strings.Cut(want, " ")
	expect(w, "story of "+host, strings.Join(all[max(0, slices.Index(all, first)):], " "), want)
}

func (w *world) expectStops(hosts string) {
	w.t.Helper()
	expect(w, "stops", w.hostsOf("stop"), hosts)
}

func (w *world) expectRow(host string, step model.Step, reason string) {
	w.t.Helper()
	row := w.upgrade().Member(host)
	expect(w, "step of "+host, row.Step, step)
	w.expectText("reason of "+host, w.withDetails(row), reason)
}

// withDetails returns a row's reason with the logs and the work that follow it in the transcript.
func (w *world) withDetails(row *model.Progress) string {
	said := " " + row.ID + ": " + string(row.Step) + ": " + row.Reason
	for _, line := range slices.Backward(w.upgrade().Transcript) {
		if _, details, found := strings.Cut(line, said); found {
			return row.Reason + details
		}
	}
	return row.Reason
}

// expectImages compares the images of all hosts.
func (w *world) expectImages(want string) {
	w.t.Helper()
	var images []string
	for _, m := range w.members {
		images = append(images, m.image)
	}
	expect(w, "images", strings.Join(images, " "), want)
}

func (w *world) expectCompleted() {
	w.t.Helper()
	expect(w, "completed", w.upgrade().Completed, true)
}

// expectBlame checks whether the cluster has recorded the package as bad.
func (w *world) expectBlame(want bool) {
	w.t.Helper()
	expect(w, "package blamed", w.picture.Cluster.FailedBefore(w.upgrade().Archive) != "", want)
}

// expectSpan checks that a duration is at least want, and exceeds it by less than one poll.
func (w *world) expectSpan(what string, got, want time.Duration) {
	w.t.Helper()
	if got < want || got >= want+time.Second {
		w.t.Errorf("%s took %s, want %s", what, got, want)
	}
}
