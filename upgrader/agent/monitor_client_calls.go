package agent

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// These calls ask a member to run the client checks of an instance, and for the steps that they cannot try.
const (
	pathClients     = "/service/clients"
	pathClientNotes = "/service/client-notes"
)

type clientsQuestion struct {
	Service string             `json:"service"`
	Fresh   manifest.CheckList `json:"fresh,omitempty"`
}

func (mon *Monitor) answerClients(ctx context.Context, q clientsQuestion) (report manifest.CheckReport, err error) {
	err = mon.withClients(ctx, q.Service, func(s host.Service, j *journal.Clients) (err error) {
		maps.DeleteFunc(mon.instance(s.Name).clients.failures, func(_ string, f failure) bool { return q.Fresh.HasStep(f.ClientCheck) })
		report, err = mon.runAll(ctx, s, j)
		return err
	})
	return report, err
}

// AskClients runs all client checks of a member's instance. The steps in fresh run even if their password was refused lately.
func (mon *Monitor) AskClients(ctx context.Context, id, service string, fresh manifest.CheckList) (report manifest.CheckReport, err error) {
	q := clientsQuestion{service, fresh}
	if id == mon.Self.ID {
		return mon.answerClients(ctx, q)
	}
	err = mon.CallHost(ctx, id, 0, pathClients, q, &report)
	if err != nil && model.KindOf(err) == model.NotFound {
		return manifest.CheckReport{Unknown: "that member does not have the service", Unsupported: true}, nil
	}
	return report, err
}

// notes are the last manifest.CheckReport.Notes of an instance. They are kept, so that a viewer who polls causes no stream of logins.
type notes struct {
	lines   []string
	setting setting
	expires time.Time
}

// notesPolls is the lifetime of notes, in units of Config.Poll.
const notesPolls = 60

func (mon *Monitor) answerClientNotes(ctx context.Context, service string) (lines []string, err error) {
	if !mon.WasHealthy(service) { // its reason says more
		return nil, nil
	}
	err = mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) error {
		in := mon.instance(service)
		last, now := &in.clients.notes, mon.settingOf(in)
		if last.setting != now || time.Now().After(last.expires) {
			report, err := mon.runAll(ctx, s, j)
			if err != nil {
				return err
			}
			lifetime := notesPolls * mon.Poll
			if slices.ContainsFunc(report.Checks, func(c manifest.ClientCheck) bool { return c.Costly }) {
				lifetime *= 24 * 60
			}
			*last = notes{report.Notes(), now, time.Now().Add(lifetime)}
		}
		lines = last.lines
		return nil
	})
	return lines, err
}

// ClientNotes returns the steps of a client that cannot be tried at the healthy instances of a service, by member name.
func (mon *Monitor) ClientNotes(ctx context.Context, members map[string]model.Member, service string) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, CommandLimit)
	defer cancel()
	healthy := map[string]string{} // IDs by name
	for id, in := range InstancesOf(members, service) {
		if in.Healthy {
			healthy[members[id].Name] = id
		}
	}
	return local.AskAll(healthy, func(name string) (lines []string, keep bool) {
		if err := mon.CallHost(ctx, healthy[name], 0, pathClientNotes, service, &lines); err != nil {
			lines = []string{"it is unknown which client checks can run: " + ledger.Brief(peer.Silence(err))}
		}
		return lines, len(lines) > 0
	})
}

// FindingClients names the advice about client checks that cannot run.
const FindingClients = "clients"

// ClientFindings returns advice for each distinct note about the services of some members, or about only some of them.
func (mon *Monitor) ClientFindings(ctx context.Context, members map[string]model.Member, only ...string) []model.Finding {
	services := map[string]bool{}
	for _, m := range members {
		for _, in := range m.Services {
			if len(only) == 0 || slices.Contains(only, in.Service) {
				services[in.Service] = true
			}
		}
	}
	all := local.AskAll(services, func(service string) (map[string][]string, bool) { return mon.ClientNotes(ctx, members, service), true })
	var found []model.Finding
	for _, service := range slices.Sorted(maps.Keys(all)) {
		for _, line := range manifest.FewNotes(manifest.MergeNotes(all[service])) {
			found = append(found, model.Finding{Name: FindingClients, Severity: model.Advice, What: service + " " + line})
		}
	}
	return found
}
