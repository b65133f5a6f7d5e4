package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathProbe asks a member to probe its instance of a service now.
const pathProbe = "/service/probe"

// ProbeQuestion asks a member to probe one instance.
type ProbeQuestion struct {
	Service string `json:"service"`
	Drift   bool   `json:"drift,omitempty"` // also check the service's files for drift
	// Spare also asks whether the instance is safe to stop, according to the manifest of Image.
	Spare bool `json:"spare,omitempty"`
	// Inspect also asks for the host.Inspection of a switch to Image.
	Inspect bool   `json:"inspect,omitempty"`
	Image   string `json:"image,omitempty"` // "" is the current one
	// Log also asks for the Fault of an unhealthy instance.
	Log bool `json:"log,omitempty"`
	// Clients, if it has a Run, also repeats the client checks of a healthy instance.
	Clients Comparison `json:"clients,omitzero"`
	// OwnTest also repeats the host's own test for the run of Clients.
	OwnTest bool `json:"own-test,omitempty"`
	// Within, unless it is 0, is a timeout for the commands, so that the response can name the one that
	// hangs.
	Within time.Duration `json:"within,omitempty"`
}

// ProbeAnswer is the answer to a ProbeQuestion.
type ProbeAnswer struct {
	Reading
	host.Inspection
	// Drift lists local changes to the service's files, which a restart does not fix.
	Drift  []string   `json:"drift,omitempty"`
	Needed string     `json:"needed,omitempty"` // why safe-to-stop has failed
	Place  host.Place `json:"place,omitzero"`
	// LostClients describes the failed checks of ProbeQuestion.Clients. The instance stays healthy unless they are its fault.
	LostClients string `json:"lost-clients,omitempty"`
	// TurnsAway is set if the instance has answered one of those checks that it is full, or limits its clients.
	TurnsAway bool `json:"turns-away,omitempty"`
	// LostOwnTest is the failure of ProbeQuestion.OwnTest.
	LostOwnTest string `json:"lost-own-test,omitempty"`

	Fault model.Fault `json:"fault,omitzero"` // see ProbeQuestion.Log
}

func (mon *Monitor) inspect(ctx context.Context, q ProbeQuestion) (answer ProbeAnswer, err error) {
	s, err := mon.Service(ctx, q.Service)
	if err != nil {
		return answer, err
	}
	short, cancel := context.WithTimeout(ctx, cmp.Or(q.Within, 24*time.Hour))
	defer cancel()
	answer.Place = s.Place
	if answer.Reading, err = mon.sharedProbe(short, q.Service); short.Err() != nil && ctx.Err() == nil {
		answer.Reading = mon.read(s, host.Probe{Reason: fmt.Sprintf("its probes did not end within %s", q.Within)})
		return answer, nil
	} else if err != nil {
		return answer, err
	}
	if q.Clients.Run != "" && answer.Healthy {
		if err := mon.addLostClients(ctx, &answer, q.Clients); err != nil {
			return answer, err
		}
	}
	if q.OwnTest && answer.Healthy && !answer.TurnsAway {
		if answer.LostOwnTest, err = mon.lastingLostOwnTest(ctx, q.Clients.Run); err != nil {
			return answer, err
		}
	}
	if q.Log && !answer.Healthy && !answer.Starting {
		answer.Fault = mon.FaultOf(ctx, s.Name)
	}
	if q.Drift {
		drift, err := mon.Host.Drift(ctx, q.Service)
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
		if answer.Inspection, err = mon.Host.Inspect(short, s.Name, image); err != nil {
			answer.Findings = []model.Finding{{Name: service.FindingUnit, Severity: model.Hard,
				What: "it could not be inspected: " + ledger.Brief(err)}}
		}
	}
	if q.Spare && answer.Healthy {
		if err := mon.runSafeToStop(short, s, image); err != nil {
			answer.Needed = ledger.Brief(err)
		}
	}
	return answer, nil
}

// runSafeToStop runs safe-to-stop until it succeeds, at most failure-threshold times.
func (mon *Monitor) runSafeToStop(ctx context.Context, s host.Service, image string) error {
	for tries := 1; ; tries++ {
		err := step.ResultError(mon.Host.Run(ctx, s.Name, image, manifest.SafeToStop))
		if err == nil || tries >= s.Threshold || !sleep.For(ctx, mon.Poll) {
			return err
		}
	}
}

// sharedProbe returns the result of a probe that began after the call.
func (mon *Monitor) sharedProbe(ctx context.Context, service string) (Reading, error) {
	return mon.instance(service).shared.Get(ctx, func(ctx context.Context) (Reading, error) { return mon.Probe(ctx, service) })
}

// ProbeAnswers holds the probe responses of one service's hosts.
type ProbeAnswers struct {
	drive.Survey
	ByMember map[string]ProbeAnswer // by member id
	Silent   map[string]error
}

// AllHealthy reports whether every host has answered, with a healthy instance.
func (all ProbeAnswers) AllHealthy() bool {
	return len(all.Silent) == 0 && !slices.Contains(slices.Collect(maps.Values(all.Healthy)), false)
}

// Seen returns the answers about a service as the rule for leases takes them.
func (all ProbeAnswers) Seen(service string) lease.Seen {
	seen := lease.Seen{Silent: slices.Sorted(maps.Keys(all.Silent)), Unhealthy: map[string][]string{}}
	for id, healthy := range all.Healthy {
		if !healthy {
			seen.Unhealthy[id] = []string{service}
		}
	}
	return seen
}

// Survey probes every instance of a service.
func (mon *Monitor) Survey(ctx context.Context, members map[string]model.Member, service string) ProbeAnswers {
	return mon.SurveyEach(ctx, InstancesOf(members, service))
}

// SurveyEach probes one instance on each of some hosts.
func (mon *Monitor) SurveyEach(ctx context.Context, instances map[string]model.Instance) ProbeAnswers {
	return mon.AskEach(ctx, instances, func(id string) ProbeQuestion { return ProbeQuestion{Service: instances[id].Service} })
}

// InstancesOf returns the instances of a service by member ID.
func InstancesOf(members map[string]model.Member, service string) map[string]model.Instance {
	all := map[string]model.Instance{}
	for id, m := range members {
		if in := m.Instance(service); in != nil {
			all[id] = *in
		}
	}
	return all
}

// ForRevert treats an instance as healthy if it crashed recently but is serving again. Otherwise a revert
// would stop it without checking the other instances, although it may be needed for the service's quorum.
func (all ProbeAnswers) ForRevert(reverts bool) ProbeAnswers {
	for id, answer := range all.ByMember {
		all.Healthy[id] = answer.Healthy || reverts && answer.Serves
	}
	return all
}

// Ask sends a probe request to all hosts of its service concurrently.
func (mon *Monitor) Ask(ctx context.Context, members map[string]model.Member, q ProbeQuestion) ProbeAnswers {
	return mon.AskEach(ctx, InstancesOf(members, q.Service), func(string) ProbeQuestion { return q })
}

// AskEach is like Ask for one instance on each of some hosts.
func (mon *Monitor) AskEach(ctx context.Context, instances map[string]model.Instance, question func(id string) ProbeQuestion) ProbeAnswers {
	all := ProbeAnswers{Survey: drive.Survey{Healthy: map[string]bool{}, Reasons: map[string]string{}}, ByMember: map[string]ProbeAnswer{},
		Silent: map[string]error{}}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards all
	for id, in := range instances {
		wg.Go(func() {
			answer, err := mon.AskHost(ctx, id, in.Timeout, question(id))
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				all.ByMember[id], all.Healthy[id], all.Reasons[id] = answer, answer.Healthy, answer.Reason
				if answer.Leader {
					all.Leaders = append(all.Leaders, id)
				}
			default:
				all.Silent[id] = err
			}
		})
	}
	wg.Wait()
	slices.Sort(all.Leaders)
	return all
}

// askLimit is added to a request's timeout, because the manifest's timeout may be shorter than its probes.
const askLimit = time.Minute

// AskHost sends a probe request to one host.
func (mon *Monitor) AskHost(ctx context.Context, id string, timeout time.Duration, q ProbeQuestion) (answer ProbeAnswer, err error) {
	if id == mon.Self.ID {
		return mon.inspect(ctx, q)
	}
	err = mon.CallHost(ctx, id, timeout, pathProbe, q, &answer)
	return answer, err
}

// CallHost makes a call that runs commands. It waits as long as they may take, but gives up if the member stops
// responding.
func (mon *Monitor) CallHost(ctx context.Context, id string, timeout time.Duration, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout+askLimit)
	defer cancel()
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	go func() {
		for sleep.For(ctx, time.Second) {
			if mon.ping(ctx, id) != nil {
				abandon(errStoppedAnswering)
			}
		}
	}()
	err := mon.Cluster.Call(ctx, id, path, in, out)
	if errors.Is(err, context.Canceled) && errors.Is(context.Cause(ctx), errStoppedAnswering) {
		return errStoppedAnswering
	}
	return err
}

func (mon *Monitor) ping(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	return mon.Cluster.Ping(ctx, id)
}

var errStoppedAnswering = errors.New("it has stopped answering")

// AnswerAge is the maximum age of a survey that the decision tables use.
const AnswerAge = 2 * time.Second

// PeersOf returns the instances that share a host's cluster of a service, including its own, by member ID.
func PeersOf(members map[string]model.Member, host, service string) map[string]model.Instance {
	own := lease.Recorded(members, host, service)
	peers := map[string]model.Instance{}
	for id, m := range members {
		if in := lease.Peer(m, own.Instance); in != nil {
			peers[id] = *in
		}
	}
	return peers
}

// Timeouts for requests that an operator is waiting for: CommandLimit for a command, and QuestionLimit for a
// host's response.
const (
	CommandLimit  = 25 * time.Second
	QuestionLimit = CommandLimit + peer.Limit
)
