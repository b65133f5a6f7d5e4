package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// pathProbe asks a member to probe its instance of a service now.
const pathProbe = "/service/probe"

type probeQuestion struct {
	Service string `json:"service"`
	Drift   bool   `json:"drift,omitempty"` // also check the service's files for drift
	// Spare also asks whether the instance is safe to stop, according to the manifest of Image.
	Spare bool `json:"spare,omitempty"`
	// Inspect also asks for the host.Inspection of a switch to Image.
	Inspect bool   `json:"inspect,omitempty"`
	Image   string `json:"image,omitempty"` // "" is the current one
	// Log adds the end of the service's log to the reason of an unhealthy instance.
	Log bool `json:"log,omitempty"`
	// Within, unless it is 0, is a timeout for the commands, so that the response can name the one that
	// hangs.
	Within time.Duration `json:"within,omitempty"`
}

type probeAnswer struct {
	reading
	host.Inspection
	// Drift lists local changes to the service's files, which a restart does not fix.
	Drift  []string   `json:"drift,omitempty"`
	Needed string     `json:"needed,omitempty"` // why safe-to-stop has failed
	Place  host.Place `json:"place,omitzero"`
}

func (a *Agent) answerProbe(ctx context.Context, in json.RawMessage) (any, error) {
	var q probeQuestion
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	return a.inspect(ctx, q)
}

func (a *Agent) inspect(ctx context.Context, q probeQuestion) (answer probeAnswer, err error) {
	s, err := a.service(ctx, q.Service)
	if err != nil {
		return answer, err
	}
	short, cancel := context.WithTimeout(ctx, cmp.Or(q.Within, 24*time.Hour))
	defer cancel()
	answer.Place = s.Place
	if answer.reading, err = a.sharedProbe(short, q.Service); short.Err() != nil && ctx.Err() == nil {
		answer.reading = a.read(s, host.Probe{Reason: fmt.Sprintf("its probes did not end within %s", q.Within)})
		return answer, nil
	} else if err != nil {
		return answer, err
	}
	if q.Log && !answer.Healthy && !answer.Starting {
		answer.Reason = a.withLog(ctx, s.Name, answer.Reason)
	}
	if q.Drift {
		drift, err := a.Host.Drift(ctx, q.Service)
		if err != nil {
			return answer, err
		}
		answer.Drift = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Issues, drift))))
		answer.Issues = slices.Compact(slices.Sorted(slices.Values(slices.Concat(answer.Issues, drift))))
	}
	image := cmp.Or(q.Image, answer.Image)
	if q.Image == answer.Image || !slices.Contains(s.Installed, image) {
		return answer, nil // nothing to inspect: the host already runs that tree, or has yet to unpack it in its checking phase
	}
	if q.Inspect {
		if answer.Inspection, err = a.Host.Inspect(short, s.Name, image); err != nil {
			answer.Findings = []model.Finding{{Name: pass.FindingUnit, Severity: model.Hard, What: "it could not be inspected: " + ledger.Brief(err)}}
		}
	}
	if q.Spare && answer.Healthy {
		if err := a.runSafeToStop(short, s, image); err != nil {
			answer.Needed = ledger.Brief(err)
		}
	}
	return answer, nil
}

// runSafeToStop runs safe-to-stop until it succeeds, at most failure-threshold times.
func (a *Agent) runSafeToStop(ctx context.Context, s host.Service, image string) error {
	for tries := 1; ; tries++ {
		err := resultError(a.Host.Run(ctx, s.Name, image, manifest.SafeToStop))
		if err == nil || tries >= s.Threshold || sleep(ctx, a.Poll) != nil {
			return err
		}
	}
}

// sharedProbe returns the result of a probe that began after the call. Concurrent callers share one probe,
// since all hosts in a wave ask at the same time.
func (a *Agent) sharedProbe(ctx context.Context, service string) (reading, error) {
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

// answers holds the probe responses of one service's hosts.
type answers struct {
	drive.Survey
	of     map[string]probeAnswer // by member id
	silent map[string]error
}

func (all answers) allHealthy() bool {
	return len(all.silent) == 0 && !slices.Contains(slices.Collect(maps.Values(all.Healthy)), false)
}

// seen returns the answers about a service as the rule for leases takes them.
func (all answers) seen(service string) lease.Seen {
	seen := lease.Seen{Silent: slices.Sorted(maps.Keys(all.silent)), Unhealthy: map[string][]string{}}
	for id, healthy := range all.Healthy {
		if !healthy {
			seen.Unhealthy[id] = []string{service}
		}
	}
	return seen
}

// survey probes every instance of a service.
func (a *Agent) survey(ctx context.Context, members map[string]model.Member, service string) answers {
	return a.surveyEach(ctx, instancesOf(members, service))
}

// surveyEach probes one instance on each of some hosts.
func (a *Agent) surveyEach(ctx context.Context, instances map[string]model.Instance) answers {
	return a.askEach(ctx, instances, func(id string) probeQuestion { return probeQuestion{Service: instances[id].Service} })
}

// instancesOf returns the instances of a service by member ID.
func instancesOf(members map[string]model.Member, service string) map[string]model.Instance {
	all := map[string]model.Instance{}
	for id, m := range members {
		if in := m.Instance(service); in != nil {
			all[id] = *in
		}
	}
	return all
}

// forRevert treats an instance as healthy if it crashed recently but is serving again. Otherwise a revert
// would stop it without checking the other instances, although it may be needed for the service's quorum.
func (all answers) forRevert(reverts bool) answers {
	for id, answer := range all.of {
		all.Healthy[id] = answer.Healthy || reverts && answer.Serves
	}
	return all
}

func (t *turn) surveyHosts(ctx context.Context) answers {
	peers := t.clusterOf(t.build.Name)
	asked := maps.Clone(peers)
	if !t.Upgrade.Options.Beside() {
		maps.Copy(asked, instancesOf(t.Members, t.build.Name))
	}
	now := t.surveyEach(ctx, asked).forRevert(t.Upgrade.Turn.Back)
	now.Leaders = slices.DeleteFunc(now.Leaders, func(id string) bool { return peers[id].Service != asked[id].Service })
	return now
}

// ask sends a probe request to all hosts of a service concurrently.
func (a *Agent) ask(ctx context.Context, members map[string]model.Member, service string, question func(id string) probeQuestion) answers {
	return a.askEach(ctx, instancesOf(members, service), question)
}

func (a *Agent) askEach(ctx context.Context, instances map[string]model.Instance, question func(id string) probeQuestion) answers {
	all := answers{Survey: drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}, of: map[string]probeAnswer{}, silent: map[string]error{}}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards all
	for id, in := range instances {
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

// askLimit is added to a request's timeout, because the manifest's timeout may be shorter than its probes.
const askLimit = time.Minute

// askHost sends a probe request to one host.
func (a *Agent) askHost(ctx context.Context, id string, timeout time.Duration, q probeQuestion) (answer probeAnswer, err error) {
	if id == a.Self.ID {
		return a.inspect(ctx, q)
	}
	err = a.callHost(ctx, id, timeout, pathProbe, q, &answer)
	return answer, err
}

// callHost makes a call that runs commands. It waits as long as they may take, but gives up if the member stops
// responding.
func (a *Agent) callHost(ctx context.Context, id string, timeout time.Duration, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout+askLimit)
	defer cancel()
	go func() {
		for sleep(ctx, time.Second) == nil {
			if _, err := a.askList(ctx, id); err != nil {
				cancel()
			}
		}
	}()
	return a.Cluster.Call(ctx, id, path, in, out)
}
