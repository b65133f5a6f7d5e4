//go:build !race || sweep

package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Writers never wait for a follower. A slow follower loses events, and is told so.
func TestFollower_SlowReaderGetsResetEvent(t *testing.T) {
	l := &log{}
	m := newEventsMember(t, l)
	l.add(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "pa"}})
	m.catchUp(1)
	f, err := m.source().follow(context.Background(), access.Viewer, &eventPosition{}, all)
	if err != nil {
		t.Fatal(err)
	}
	next := func() model.Event {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		e, err := f.next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	if e := next(); e.ID != "1" {
		t.Fatalf("got %+v", e)
	}
	for range 34_000 { // write more events than the store keeps
		l.add(fsm.OpProfilePut, fsm.ProfilePut{Profile: model.Profile{Name: "pa"}})
	}
	m.catchUp(len(l.entries))
	e := next()
	if told, _ := e.Object.(model.Reset); e.Type != model.EventReset || e.ID != fmt.Sprint(m.Applied()) || !strings.Contains(told.Reason, "after 1 ") || !cmp.Equal(told.Read, []string{"/profiles"}) {
		t.Errorf("got %+v", e)
	}
	l.add(fsm.OpProfileDelete, fsm.ProfileDelete{Name: "pa"})
	m.catchUp(1)
	if e := next(); e.Action != "delete" || e.ID != fmt.Sprint(len(l.entries)) {
		t.Errorf("the event after the reset is %+v", e)
	}
}
