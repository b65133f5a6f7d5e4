package e2e

import (
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// This file has the packages installed in a hostLab, and the events that record each action on them.

const needsReboot = lab.NeedsReboot

var notesDeb = lab.NotesDeb

func kvDeb(t *testing.T, version, fault, postinst string) lab.Deb {
	t.Helper()
	return must[lab.Deb](t)(builder.KVDeb(testContext(t), version, fault, postinst))
}

func (l hostLab) clearEvents() { check(l.t, l.ClearEvents()) }

func (l hostLab) events() lab.Events { return must[lab.Events](l.t)(l.Events()) }

// hostsWith returns the host of each event with that name.
func (l hostLab) hostsWith(name string) []string { return l.events().Hosts(name) }

// wantOut checks that no two instances of kv were drained or stopped at once, and checks the total number.
// It returns their hosts in order.
func (l hostLab) wantOut(count int) (order []*lab.Host) {
	l.t.Helper()
	names, err := l.events().Out()
	if err != nil {
		l.t.Fatalf("%v: %q", err, l.events())
	}
	for _, name := range names {
		order = append(order, l.host(name))
	}
	if len(order) != count {
		l.t.Fatalf("%d hosts went out, want %d: %q", len(order), count, l.events())
	}
	return order
}
