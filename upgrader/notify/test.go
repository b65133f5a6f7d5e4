package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// PathTest has a member send a message that says that it is a test.
const PathTest = "/notify/test"

// testLimit is shorter than the time that a client waits for the answer.
const testLimit = 25 * time.Second

// testAsk names the receiver.
type testAsk struct {
	Receiver string `json:"receiver"`
}

// Test has every member that may lead send a message to a receiver: each of them may have to.
func (s *Sender) Test(ctx context.Context, name string) ([]model.NotifyTest, error) {
	if _, err := s.receiver(name); err != nil {
		return nil, err
	}
	p, err := s.ledger().Look()
	if err != nil {
		return nil, err
	}
	all := []model.NotifyTest{}
	var wait sync.WaitGroup
	var mu sync.Mutex // held for all
	for _, m := range p.Members {
		if m.Observer {
			continue
		}
		wait.Go(func() {
			one := model.NotifyTest{Member: m.Name}
			if err := s.Cluster.Call(ctx, m.ID, PathTest, testAsk{name}, &struct{}{}); err != nil {
				one.Error = err.Error()
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, one)
		})
	}
	wait.Wait()
	slices.SortFunc(all, func(a, b model.NotifyTest) int { return cmp.Compare(a.Member, b.Member) })
	return all, nil
}

// receiver is one by name, or a NotFound problem.
func (s *Sender) receiver(name string) (r model.Receiver, err error) {
	err = s.Records.View(func(v *fsm.View) error {
		box, err := fsm.Past{View: v}.Outbox()
		if err != nil {
			return err
		}
		one := box.Receiver(name)
		if one == nil {
			return model.Problemf(model.NotFound, "there is no receiver %q of notifications", name).About("notifications", name)
		}
		r = *one
		return nil
	})
	return r, err
}

// AnswerTest sends the message from this member.
func (s *Sender) AnswerTest(ctx context.Context, raw json.RawMessage) (any, error) {
	var ask testAsk
	if err := json.Unmarshal(raw, &ask); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, testLimit)
	defer cancel()
	if err := s.Cluster.ReadIndex(ctx); err != nil { // the receiver may have been set just now
		return nil, err
	}
	r, err := s.receiver(ask.Receiver)
	if err != nil {
		return nil, err
	}
	p, err := s.ledger().Look()
	if err != nil {
		return nil, err
	}
	n := model.Notice{ID: "msg_" + rand.Text(), Type: model.NoticeTest, At: ledger.Stamp(), Text: "this is a test, sent by " + s.Self.Name,
		About: model.NoticeData{Cluster: p.Cluster.ID, Member: s.Self.Name}}
	if err := s.Poster.Send(ctx, r, n); err != nil {
		return nil, model.Problemf(model.Conflict, "%v", err)
	}
	return struct{}{}, nil
}
