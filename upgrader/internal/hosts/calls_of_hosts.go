package hosts

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host/takeover"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// foreignRestartAge is how long a restart by another tool calls for a person, unless the host is taken over earlier.
const foreignRestartAge = 24 * time.Hour

// callsOfHosts returns the calls that follow from the hosts' own reports.
func (s *Service) callsOfHosts(now time.Time) ([]model.OperatorCall, error) {
	c, err := fsm.Read(s.Records, readCoverage)
	if err != nil {
		return nil, err
	}
	return slices.Concat(c.unreadSources(), c.overdue(now), c.longDown(now), c.unscheduled(), c.foreignRestarts(now)), nil
}

func fewHosts(hosts []coveredHost) string { return natural.List(hostNames(hosts), hostrun.Few) }

func selectorOf(hosts []coveredHost) string { return strings.Join(hostNames(hosts), ",") }

func (c coverage) unreadSources() []model.OperatorCall {
	hosts := c.where(func(h coveredHost) bool { return h.SourceError != "" && h.downSince == "" })
	if len(hosts) == 0 {
		return nil
	}
	cause := fmt.Sprintf("%s cannot read a source of packages, which needs a repair and then a refresh (%s: %s)",
		fewHosts(hosts), hosts[0].name, hosts[0].SourceError)
	command := "theseus host patch --dry-run --no-reboot --on " + selectorOf(hosts)
	if all := hosts[0].schedules; len(all) > 0 { // a finding would prevent the refresh
		command += flagWith("ignore", all[0].Options.Ignore...)
	}
	return []model.OperatorCall{{Key: "source", Cause: cause, Command: command}}
}

// longDown calls for the hosts that cannot report what they have missed.
func (c coverage) longDown(now time.Time) (calls []model.OperatorCall) {
	for _, h := range c.hosts {
		if h.downSince != "" && h.missedTwice(h.downSince, now) != nil {
			calls = append(calls, model.OperatorCall{Key: "down/" + h.name, Command: "theseus system ha remove " + h.name,
				Cause: h.name + " has been down for two cycles of its schedule: start it, or remove it if it is gone for good"})
		}
	}
	return calls
}

func (c coverage) unscheduled() []model.OperatorCall {
	hosts := c.where(func(h coveredHost) bool { return h.TakenOver && len(h.schedules) == 0 })
	if len(hosts) == 0 {
		return nil
	}
	// The name is new for each set of hosts, so that the command replaces no schedule.
	command := fmt.Sprintf(`theseus host schedule "Sun 02:00-05:00" --name hosts-%08x --on %s`,
		crc32.ChecksumIEEE([]byte(selectorOf(hosts))), selectorOf(hosts))
	cause := "nothing patches " + fewHosts(hosts) + ": the automatic updates there are taken over, and no schedule applies"
	return []model.OperatorCall{{Key: "unscheduled", Cause: cause, Command: command}}
}

func (c coverage) foreignRestarts(now time.Time) []model.OperatorCall {
	hosts := c.where(func(h coveredHost) bool {
		return h.Restart != nil && now.Sub(timetext.Stored(h.Restart.At)) < foreignRestartAge
	})
	if len(hosts) == 0 {
		return nil
	}
	h := hosts[0]
	cause := fmt.Sprintf("%s was restarted on %s while another tool updated %s", h.Restart.Services, h.name, h.Restart.Packages)
	if h.TakenOver {
		cause += ": make such updates in a maintenance, and confirm the take-over"
	}
	return []model.OperatorCall{{Key: "foreign-restart", Cause: cause, Command: takeover.Command, On: fewHosts(hosts)}}
}
