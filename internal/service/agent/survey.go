package agent

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathProbe asks a member to probe its instance of a service now.
const pathProbe = "/service/probe"

type probeQuestion struct {
	Service string `json:"service"`
	Drift   bool   `json:"drift,omitempty"` // read the tree too
	// Spare also asks whether the service can spare the instance, by its current manifest.
	Spare bool `json:"spare,omitempty"`
}

type probeAnswer struct {
	reading
	Needed string `json:"needed,omitempty"` // why safe-to-stop has failed
}

func (a *Agent) answerProbe(ctx context.Context, in json.RawMessage) (any, error) {
	var q probeQuestion
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read the question: %v", err)
	}
	return a.inspect(ctx, q)
}

func (a *Agent) inspect(ctx context.Context, q probeQuestion) (answer probeAnswer, err error) {
	if answer.reading, err = a.sharedProbe(ctx, q.Service); err != nil {
		return answer, err
	}
	if q.Drift {
		drift, err := a.Host.Drift(ctx, q.Service)
		if err != nil {
			return answer, err
		}
		answer.Issues = slices.Compact(slices.Sorted(slices.Values(slices.Concat(answer.Issues, drift))))
	}
	if q.Spare && answer.Healthy {
		if err := failed(a.Host.Run(ctx, q.Service, answer.Image, manifest.SafeToStop)); err != nil {
			answer.Needed = ledger.Brief(err)
		}
	}
	return answer, nil
}

// sharedProbe returns a probe that began after the call. Concurrent callers share it, since all
// holders of a wave ask at once.
func (a *Agent) sharedProbe(ctx context.Context, service string) (reading, error) {
	if _, err := a.service(ctx, service); err != nil {
		return reading{}, err
	}
	asked, in := time.Now(), a.instance(service)
	var last sharedReading
	select {
	case last = <-in.shared:
	case <-ctx.Done():
		return reading{}, ctx.Err()
	}
	defer func() { in.shared <- last }()
	if began := time.Now(); !last.began.After(asked) {
		r, err := a.probe(ctx, service)
		if err != nil {
			return r, err
		}
		last = sharedReading{r, began}
	}
	return last.reading, nil
}

type sharedReading struct {
	reading
	began time.Time
}

// answers are those of the hosts of one service.
type answers struct {
	drive.Survey
	of     map[string]probeAnswer // by member id
	silent map[string]error
}

// survey probes every instance of a service.
func (a *Agent) survey(ctx context.Context, members map[string]model.Member, service string) answers {
	return a.ask(ctx, members, service, func(string) probeQuestion { return probeQuestion{Service: service} })
}

// ask puts a question to every host of a service at once.
func (a *Agent) ask(ctx context.Context, members map[string]model.Member, service string, question func(id string) probeQuestion) answers {
	all := answers{Survey: drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}, of: map[string]probeAnswer{}, silent: map[string]error{}}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards all
	for id, m := range members {
		in := m.Instance(service)
		if in == nil {
			continue
		}
		wg.Go(func() {
			answer, err := a.askHost(ctx, id, in.Timeout, question(id))
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				all.of[id], all.Healthy[id], all.Reasons[id] = answer, answer.Healthy, answer.Reason
				if answer.Leader {
					all.Leaders = append(all.Leaders, id)
				}
			default:
				all.silent[id] = err
			}
		})
	}
	wg.Wait()
	slices.Sort(all.Leaders)
	return all
}

// askHost waits as long as the commands may take, but not for a member that has gone silent.
func (a *Agent) askHost(ctx context.Context, id string, timeout time.Duration, q probeQuestion) (answer probeAnswer, err error) {
	if id == a.Self.ID {
		return a.inspect(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*timeout+peer.Limit)
	defer cancel()
	go func() {
		for sleep(ctx, time.Second) == nil {
			if _, err := a.askList(ctx, id); err != nil {
				cancel()
			}
		}
	}()
	err = a.Cluster.Call(ctx, id, pathProbe, q, &answer)
	return answer, err
}
