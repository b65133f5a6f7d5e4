package receipt

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
)

const (
	// limit is the timeout of a probe. It matches how long a member holds a request during a leadership change.
	limit = 10 * time.Second
	// The delay before a retry is at least minRetryDelay and grows with the outage, so that the measured
	// downtime is accurate to 1/retryDivisor.
	minRetryDelay = 5 * time.Millisecond
	retryDivisor  = 20
)

// probeFunc sends one kind of probe. began is the start of the wait, including earlier failed probes.
type probeFunc func(ctx context.Context, m model.Member, began time.Time) (seen model.Probes, err error)

// probe probes a member and adds the result to t.seen.
func (p *Prober) probe(ctx context.Context, m model.Member, t *target, l *lane, ask probeFunc) {
	p.mu.Lock()
	began := time.Now()
	if !l.failingSince.IsZero() {
		began = l.failingSince
	}
	p.mu.Unlock()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	seen, err := ask(limited, m, began)
	if ctx.Err() != nil {
		return // shutting down; the result says nothing about the member
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l.probing, l.failingSince = false, time.Time{}
	if p.stopped.After(began) || p.wasSuspended(time.Now()) {
		return
	}
	if err != nil {
		l.failingSince = began
	}
	t.seen.Add(seen)
}

// counted returns the counts for one request.
func counted(err error) model.Probes {
	if err != nil {
		return model.Probes{Sent: 1, Failed: 1}
	}
	return model.Probes{Sent: 1}
}

// probeConnect opens a new API connection. It also sends a member-to-member request, because the process may
// respond before the member is serving.
func (p *Prober) probeConnect(ctx context.Context, m model.Member, began time.Time) (seen model.Probes, err error) {
	if err = p.Connect(ctx, m); err == nil {
		err = p.ask(ctx, m, probeRequest{})
	}
	seen = counted(err)
	seen.Out = time.Since(began)
	return seen, err
}

// probeReadWrite has the member do a write and then a consistent read. A member that is down counts no
// failure here, because clients would already fail to connect.
func (p *Prober) probeReadWrite(ctx context.Context, m model.Member, began time.Time) (seen model.Probes, err error) {
	for _, w := range []probeRequest{{Write: true}, {Read: true}} {
		err = p.ask(ctx, m, w)
		if err != nil && !peer.IsAnswer(err) {
			seen.Stall = max(seen.Stall, time.Since(began))
			return seen, err
		}
		seen.Add(counted(err))
		seen.Stall = max(seen.Stall, time.Since(began))
		began = time.Now()
	}
	return seen, nil
}

const (
	pathProbe  = "/upgrade/probe"
	pathProbed = "/upgrade/probed"
)

// probeRequest asks for a write or a consistent read. If neither is set, it is a ping.
type probeRequest struct {
	Write bool `json:"write,omitempty"`
	Read  bool `json:"read,omitempty"`
}

// ask retries the request until it succeeds or ctx is done. Retries are needed because the member port,
// unlike the client port, drops its connections when the process is replaced.
func (p *Prober) ask(ctx context.Context, m model.Member, w probeRequest) error {
	for began := time.Now(); ; {
		err := p.Cluster.Call(ctx, m.ID, pathProbe, w, nil)
		if err == nil {
			return nil
		}
		if !sleep.For(ctx, max(minRetryDelay, time.Since(began)/retryDivisor)) {
			return err
		}
	}
}

func (p *Prober) handleProbe(ctx context.Context, in json.RawMessage) (any, error) {
	var w probeRequest
	if err := json.Unmarshal(in, &w); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	var err error
	if w.Write {
		var a fsm.Answer
		if a, err = p.Cluster.Propose(ctx, fsm.New(fsm.OpProbe, fsm.Probe{Member: p.Self.ID})); err == nil {
			err = a.Err()
		}
	}
	if w.Read && err == nil {
		err = p.Cluster.ReadIndex(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("probe this member: %w", err)
	}
	return struct{}{}, nil
}
