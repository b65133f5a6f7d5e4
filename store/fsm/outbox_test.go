package fsm

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

func boxFor(names ...string) *OutboxRecord {
	b := &OutboxRecord{}
	for _, n := range names {
		b.Put(model.Receiver{Name: n})
	}
	return b
}

func notice(id string) model.Notice { return model.Notice{ID: id, Type: model.NoticeFailed} }

// A partitioned leader and its successor may both try to send. Only one can claim each attempt.
func TestClaim_OneMemberPerAttempt(t *testing.T) {
	b := boxFor("ops")
	if !b.Add(notice("a")) || b.Add(notice("a")) {
		t.Fatal("Add must accept a message exactly once")
	}
	first, second := SendAttempt{"a", "ops", 1, "n1"}, SendAttempt{"a", "ops", 2, "n2"}
	if !b.Claim(first, "") || b.Claim(SendAttempt{"a", "ops", 1, "n2"}, "") {
		t.Error("two members claimed the first attempt")
	}
	if b.End(second, "", "", false) || !b.Claim(second, "") || b.End(first, "", "", false) {
		t.Error("only the current attempt may end the delivery")
	}
	if !b.End(second, "", "", false) || !b.Notices[0].Deliveries[0].Over {
		t.Errorf("the delivery is not over after a success: %+v", b.Notices[0])
	}
	if b.Claim(SendAttempt{"a", "ops", 3, "n1"}, "") {
		t.Error("a delivered message was claimed again")
	}
}

func TestEnd_RetriesUntilLastAttempt(t *testing.T) {
	b := boxFor("ops")
	b.Add(notice("a"))
	for n, last := range []bool{false, true} {
		a := SendAttempt{"a", "ops", n + 1, "n1"}
		if !b.Claim(a, "") || !b.End(a, "", "refused", last) {
			t.Fatalf("attempt %d is not possible", a.Number)
		}
	}
	if d := b.Notices[0].Deliveries[0]; !d.Over || d.Error != "refused" {
		t.Errorf("delivery after the last attempt: %+v", d)
	}
}

func TestAdd_LimitsPendingMessages(t *testing.T) {
	b := boxFor("down", "other")
	b.Receiver("other").Events = []string{model.NoticeWaiting}
	for i := range 2 * outboxKept {
		b.Add(notice(fmt.Sprint(i)))
	}
	waiting := 0
	for _, n := range b.Notices {
		if len(n.Deliveries) != 1 || n.Deliveries[0].To != "down" {
			t.Fatalf("%s goes to %+v", n.ID, n.Deliveries)
		}
		if !n.Deliveries[0].Over {
			waiting++
		} else if n.Deliveries[0].Error == "" {
			t.Errorf("%s was abandoned without an error", n.ID)
		}
	}
	if waiting != outboxMaxPending || len(b.Notices) != outboxKept || b.Notices[outboxKept-1].Deliveries[0].Over {
		t.Errorf("%d of %d messages are pending", waiting, len(b.Notices))
	}
	if !b.Delete("down") || b.Delete("down") || b.delivery(fmt.Sprint(2*outboxKept-1), "down") != nil {
		t.Error("messages wait for a receiver that was deleted")
	}
}

// Messages about the last upgrade must stay in the outbox, or a new leader would send them again.
func TestAdd_TroublesDoNotEvictUpgradeMessages(t *testing.T) {
	var b OutboxRecord
	b.Add(model.Notice{ID: "finished"})
	for i := range 2 * outboxKept {
		id := fmt.Sprint("trouble-", i)
		b.Add(model.Notice{ID: id, About: model.NoticeData{Trouble: id}})
	}
	if !b.Has("finished") || b.Has("trouble-0") || !b.Has(fmt.Sprint("trouble-", 2*outboxKept-1)) || len(b.Notices) != outboxKept+1 {
		t.Errorf("it holds %d messages, starting with %s", len(b.Notices), b.Notices[0].ID)
	}
}

func TestAdd_ApprovalReachesSomebody(t *testing.T) {
	b := &OutboxRecord{}
	want := func(receiver string) {
		t.Helper()
		b.Add(model.Notice{ID: receiver, Type: model.NoticeApproval})
		if got := b.Notices[len(b.Notices)-1].Deliveries; len(got) != 1 || got[0].To != receiver {
			t.Errorf("got %+v, want only %s", got, receiver)
		}
	}
	b.Put(model.Receiver{Name: "backups", Events: []string{model.NoticeBackupFailed}})
	b.Put(model.Receiver{Name: "pager", Events: []string{model.NoticePatchNeedsOperator, model.NoticeWaiting}})
	want("pager")
	b.Put(model.Receiver{Name: "chat", Events: []string{model.NoticeApproval}})
	want("chat")
}
