package control

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// StartRestart starts a rolling restart of a service, with the run options in body, and returns the ID of the run. A restart
// runs as an upgrade to the files that each host already has. It has no soak unless body asks for one.
func (s *Service) StartRestart(ctx context.Context, service string, body []byte, by string) (id string, err error) {
	o, err := ParseStart(body, time.Now())
	if err != nil {
		return "", err
	}
	check := func() (Draft, error) { return s.checkRestart(ctx, service, o, by) }
	return StartDraft(check, func(d Draft) error {
		note := fmt.Sprintf("restart of %s started by %s, probation %s", service, by, timetext.Span(d.Upgrade.Options.Probation))
		note += AcceptedFindings(by, d.Findings)
		return s.Propose(ctx, fsm.OpServiceRestart, fsm.ServiceRestart{Upgrade: *d.Upgrade, Beside: d.Beside, Note: note})
	})
}

func (s *Service) checkRestart(ctx context.Context, service string, o StartRequest, by string) (Draft, error) {
	p, err := s.Look()
	if err != nil {
		return Draft{}, err
	}
	archive, err := restartOf(p, service)
	if err != nil {
		return Draft{}, err
	}
	return CheckDraft(ctx, s.Checker, p, archive, o, by)
}

// restartOf returns the archive of a restart. It lists every command that at least one host
// has, and allows waves only if all hosts have the same MaxUnavailable.
func restartOf(p ledger.Picture, service string) (model.Archive, error) {
	var build *model.ServiceBuild
	for _, m := range p.Members {
		in := m.Instance(service)
		switch {
		case in == nil:
		case build == nil:
			build = &model.ServiceBuild{Name: service, Version: in.Version, Timeout: in.Timeout, Commands: slices.Clone(in.Commands), MaxUnavailable: in.MaxUnavailable}
		default:
			if in.MaxUnavailable != build.MaxUnavailable {
				build.MaxUnavailable = ""
			}
			build.Timeout = max(build.Timeout, in.Timeout)
			build.Commands = slices.Compact(slices.Sorted(slices.Values(append(build.Commands, in.Commands...))))
			if manifest.Lower(in.Version, build.Version) {
				build.Version = in.Version
			}
		}
	}
	if build == nil {
		return model.Archive{}, model.Problemf(model.NotFound, "no host has adopted a service %q, or registered one: "+
			"run `theseus service register` on its hosts, or see `theseus service list`", service).About("services", service)
	}
	return model.Archive{Version: build.Version, Service: service, Services: []model.ServiceBuild{*build}, Restart: true}, nil
}
