package health

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
)

// pathLost is where members ask each other whether the leader responds.
const pathLost = "/leader-lost"

const (
	// answerLimit is how long a leader that sends no heartbeats may take to answer a ping.
	answerLimit = 150 * time.Millisecond
	// lostLimit is how long the others may take to report whether it responds to them, and lostGrace
	// how long they may once enough of them do not.
	lostLimit = time.Second
	lostGrace = answerLimit + 50*time.Millisecond
	// lostAgain is the pause before all are asked again.
	lostAgain = 50 * time.Millisecond
)

// lostQuestion is which leader is meant.
type lostQuestion struct {
	Leader string `json:"leader"`
}

// lostAnswer is that it does not respond to a member either, and the end of that one's log;
// zero if it cannot lead.
type lostAnswer struct {
	Lost  bool   `json:"lost"`
	Term  uint64 `json:"term,omitempty"`
	Index uint64 `json:"index,omitempty"`
	id    string
}

// watchSilence has a leader replaced that responds to nobody. Raft does that too, after one
// to three seconds.
func (h *Health) watchSilence(ctx context.Context) {
	for {
		select {
		case <-h.Raft.Contact.Missing():
		case <-ctx.Done():
			return
		}
		for changed := h.Raft.Leadership(); h.replaceLeader(ctx); {
			select {
			case <-changed:
				changed = h.Raft.Leadership()
			case <-time.After(lostAgain):
			case <-ctx.Done():
				return
			}
		}
	}
}

// replaceLeader asks all voters whether the leader responds to them. If a majority says no, the
// one with the most stands for election: which that is all of them know, so that they do not
// compete. It reports whether to ask again, because the leader is lost and nobody has replaced it.
func (h *Health) replaceLeader(ctx context.Context) (again bool) {
	leader, known := h.Raft.Leader()
	self, there := h.Raft.Server(h.Self.ID)
	if !known || leader == h.Self.ID || !there || !self.Voter {
		return false
	}
	answers := h.askWhoLost(ctx, leader)
	best, agreed := lostAnswer{}, 0
	for _, a := range answers {
		if !a.Lost {
			continue
		}
		agreed++
		if a.above(best) {
			best = a
		}
	}
	if !answers[h.Self.ID].Lost {
		h.Raft.Contact.Wait()
		return false
	}
	if now, _ := h.Raft.Leader(); agreed <= len(h.Raft.Voters())/2 || best.id != h.Self.ID || now != leader {
		return true
	}
	h.Log.Warn("the leader does not respond to a majority; this member stands for election", "leader", leader)
	if err := h.Raft.HaveElected(self); err != nil {
		h.Log.Warn("could not stand for election", "error", err)
	}
	return true
}

// above orders those who can lead: by what they have, and then by their ids.
func (a lostAnswer) above(b lostAnswer) bool {
	return a.Index > 0 && cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), cmp.Compare(a.id, b.id)) > 0
}

// askWhoLost asks all voters but the leader at once, this one included. Those of the build
// before do not know the question, and have not lost it.
func (h *Health) askWhoLost(ctx context.Context, leader string) map[string]lostAnswer {
	ctx, cancel := context.WithTimeout(ctx, lostLimit)
	defer cancel()
	voters, asked := h.Raft.Voters(), 0
	heard := make(chan lostAnswer, len(voters))
	for _, voter := range voters {
		if voter == leader {
			continue
		}
		asked++
		go func() {
			var a lostAnswer
			if h.Calls.Call(ctx, voter, pathLost, lostQuestion{Leader: leader}, &a) != nil {
				a = lostAnswer{}
			}
			a.id = voter
			heard <- a
		}()
	}
	answers, agreed, grace := map[string]lostAnswer{}, 0, time.After(lostGrace)
	for len(answers) < asked {
		select {
		case a := <-heard:
			answers[a.id] = a
			if a.Lost {
				agreed++
			}
		case <-grace:
			grace = nil
		}
		if grace == nil && agreed > len(voters)/2 {
			break // who is missing may be down, too
		}
	}
	return answers
}

func (h *Health) answerLost(ctx context.Context, peer string, body []byte) (any, error) {
	var q lostQuestion
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read which leader is meant: %w", err)
	}
	var a lostAnswer
	if now, known := h.Raft.Leader(); !known || now != q.Leader || now == h.Self.ID || !h.lost(ctx, now, peer == h.Self.ID) {
		return a, nil
	}
	if peer != h.Self.ID {
		h.Raft.Contact.Suspect() // this one may be the one to stand
	}
	a.Lost = true
	if h.Raft.Disk.Failure() == nil && !h.Raft.Disk.Voteless() && h.Store.Fault() == nil {
		a.Term, a.Index = h.Raft.Engine.Last()
	}
	return a, nil
}

// lost reports whether the leader does not respond to this member. While there are heartbeats
// only a process that has ended counts: its port refuses connections. Who looks for itself
// pings a silent leader, too; another member has done so.
func (h *Health) lost(ctx context.Context, leader string, ping bool) bool {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if h.Raft.Contact.Silence() < consensus.SilentAfter-lostAgain {
		return h.Calls.Refuses(ctx, leader)
	}
	if !ping {
		return true
	}
	p, err := h.Ask(ctx, leader)
	return err != nil || !p.Leading
}
