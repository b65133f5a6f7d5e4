package notify

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// PathTest asks a member to send a test message.
const PathTest = "/notify/test"

// testLimit is the timeout for a test message. It is shorter than the client's timeout.
const testLimit = 25 * time.Second

// testRequest names the receiver.
type testRequest struct {
	Receiver string `json:"receiver"`
}

// Test has every voter send a test message to a receiver, because any of them may become the leader.
func (s *Sender) Test(ctx context.Context, name string) ([]model.NotifyTest, error) {
	if _, err := s.receiver(name); err != nil {
		return nil, err
	}
	p, err := s.Look()
	if err != nil {
		return nil, err
	}
	all := []model.NotifyTest{}
	var wait sync.WaitGroup
	var mu sync.Mutex // guards all
	for _, m := range p.Members {
		if m.Observer {
			continue
		}
		wait.Go(func() {
			one := model.NotifyTest{Member: m.Name}
			if err := s.Cluster.Call(ctx, m.ID, PathTest, testRequest{name}, &struct{}{}); err != nil {
				one.Error = err.Error()
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, one)
		})
	}
	wait.Wait()
	slices.SortFunc(all, func(a, b model.NotifyTest) int { return natural.Compare(a.Member, b.Member) })
	return all, nil
}

// receiver returns the receiver with this name, or a NotFound problem.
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

// AnswerTest handles PathTest by sending the test message from this member.
func (s *Sender) AnswerTest(ctx context.Context, raw json.RawMessage) (any, error) {
	var ask testRequest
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
	p, err := s.Look()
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
