package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	servicecmd "github.com/theseusd/theseus/cmd/theseus/service"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// overview is the command's JSON output.
type overview struct {
	run      client.Upgrade // of which Upgrade has the main fields
	summary  view.Summary   // of that run
	causes   []view.Cause   // of its wait
	eventful bool           // it has ended, or waits for a typed cause

	Version   string          `json:"version"` // of the cluster
	Leader    string          `json:"leader"`  // "" if the responding member knows no leader
	Voters    int             `json:"voters"`
	Answering int             `json:"answering"` // number of voters that respond
	Quorum    int             `json:"quorum"`
	Members   []member        `json:"members"`
	Upgrade   *upgradeSummary `json:"upgrade"`        // null: there is none
	Runs      []model.Run     `json:"runs,omitempty"` // the open ones
	Staging   string          `json:"staging,omitempty"`
	Restart   *restartSummary `json:"restart,omitempty"`
	Issues    []string        `json:"issues"`
	Services  []model.Service `json:"services,omitempty"`
	Patching  *model.Patching `json:"patching,omitempty"` // absent if no host is enabled

	NeedsOperator []string `json:"needs-operator,omitempty"` // those Issues about services that wait for a person

	missing       []string // voters that are unreachable or not working
	observersDown int
}

type member struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Role    string `json:"role"`
	Ready   bool   `json:"ready"`            // as in /readyz: it responds and has a leader
	Reason  string `json:"reason,omitempty"` // why it is not ready
	Step    string `json:"step,omitempty"`   // of the upgrade

	stepWord string
}

type upgradeSummary struct {
	Service  string         `json:"service,omitempty"`
	Hosts    *model.HostRun `json:"hosts,omitempty"` // a patch or a reboot
	To       string         `json:"to"`
	Status   string         `json:"status"`
	Progress int            `json:"progress"` // per cent
	Doing    string         `json:"doing,omitempty"`
	Waits    string         `json:"waiting-for,omitempty"`
	Choices  []string       `json:"choices,omitempty"`

	standing, label string // Status and To, for display
	id              string
}

// restartSummary is a rolling restart of the members that is in progress.
type restartSummary struct {
	Job  string `json:"job"`
	Done int64  `json:"done"` // members that have restarted
}

// StatusCommand returns `theseus status`.
func StatusCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("status", "Show Theseus, its members and its upgrade on one screen", 0, 0, nil)
	follow := upgrade.FollowFlags(a, c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if followed, err := follow(c); followed || err != nil {
			return err
		}
		return a.With(c, func(api *client.Client) error {
			o, err := fetchOverview(c, a, api)
			if err != nil {
				return err
			}
			err = cli.ShowValue(a, c, o, func(w io.Writer, _ json.RawMessage) error { o.print(w); return nil })
			return errors.Join(err, o.quorumError())
		})
	}
	return c
}

func fetchOverview(c *cobra.Command, a *cli.App, api *client.Client) (o overview, err error) {
	var info struct {
		model.Info
		NeedsOperator []string `json:"needs_operator"`
	}
	if _, err := api.Read(c.Context(), "info", nil, &info); err != nil {
		return o, err
	}
	if slices.Contains(info.Errors, model.MemberRemoved) { // the others refuse it, which would look like a lost quorum
		return o, model.Problemf(model.Unavailable, "%s was removed from the cluster, and does not know its status: ask another member, "+
			"or join %[1]s again (docs/members.md#removing)", info.ServerHostname)
	}
	var peers []model.Peer
	if _, err := api.Read(c.Context(), "system/consensus/peers", nil, &peers); err != nil {
		return o, err
	}
	a.Remember(peers)
	o.Version, o.Issues = info.ClusterVersion, append([]string{}, info.Errors...)
	o.NeedsOperator = info.NeedsOperator
	if o.Services, err = api.Services(c.Context()); err != nil {
		o.Issues = append(o.Issues, "the services could not be listed: "+err.Error())
	} else if o.Restart, err = restartInProgress(c.Context(), api); err != nil { // skipped if the services failed: a stopped store would refuse this too, after slow retries
		o.Issues = append(o.Issues, "the jobs could not be listed: "+err.Error())
	} else if o.Patching, err = run.Patching(c.Context(), api); err != nil {
		o.Issues = append(o.Issues, "it is unknown whether the hosts are patched: "+err.Error())
	}
	up, err := api.Upgrade(c.Context(), false)
	if refused, ok := errors.AsType[*model.Error](err); ok && refused.Code == http.StatusNotFound {
		if refused.Model == "uploads" {
			o.Staging = strings.Join(refused.Messages, "; ")
		}
		o.count(peers, nil)
		o.Issues = append(o.Issues, maintenanceOf(c.Context(), api, o.Services)...)
		return o, nil
	}
	if err != nil {
		return o, err
	}
	o.Staging = up.Staging
	o.run = up
	shown, err := view.Decode(up.Raw)
	if err != nil {
		return o, err
	}
	o.summary = view.Summarize(shown)
	o.causes = shown.AllCauses()
	o.eventful = shown.Ended() || len(o.causes) > 0
	o.count(peers, up.Nodes)
	all, err := api.Runs(c.Context(), false)
	if err != nil {
		o.Issues = append(o.Issues, "the runs could not be listed: "+err.Error())
	}
	o.Runs = slices.DeleteFunc(all, func(r model.Run) bool { return !r.Open })
	ofAllHosts := run.ViewOf(up).Traits().Versioned && len(up.Selection) == 0
	if up.Status != "working" || !ofAllHosts { // an upgrade of all hosts explains its unhealthy instances itself
		o.Issues = append(o.Issues, maintenanceOf(c.Context(), api, o.Services)...)
	}
	o.Upgrade = &upgradeSummary{Hosts: up.Hosts, To: up.To, Status: up.Status, Progress: up.Progress, Doing: cmp.Or(up.FinalState, up.WorkingState),
		id: up.ID, label: cmp.Or(up.ToLabel, up.To), standing: client.Standing(up.Status, up.Outcome, up.AskedBy)}
	if up.Completed && run.ViewOf(up).Traits().Versioned { // "finished" would also fit the soak
		o.Upgrade.standing = string(model.OutcomeCompleted)
	}
	if up.OfService() {
		o.Upgrade.Service = up.Service
	}
	if up.WaitingFor != nil {
		o.Upgrade.Waits, o.Upgrade.Choices = up.WaitingFor.What, up.WaitingFor.Choices
	}
	return o, nil
}

// maintenanceOf describes the maintenance of each host with a service. It does not use the list of hosts,
// which waits for their package managers.
func maintenanceOf(ctx context.Context, api *client.Client, services []model.Service) (all []string) {
	asked := map[string]bool{}
	for _, s := range services {
		for _, host := range s.Members {
			if !host.InMaintenance || asked[host.Name] {
				continue
			}
			asked[host.Name] = true
			var m model.Maintenance
			if _, err := api.Read(ctx, client.Path("hosts", host.Name, "maintenance"), nil, &m); err == nil {
				all = append(all, describeMaintenance(host.Name, m))
			} else if !cli.Answered("", http.StatusNotFound)(err) {
				return append(all, "a host may be in maintenance, which could not be asked: "+err.Error())
			}
		}
	}
	return all
}

func describeMaintenance(host string, m model.Maintenance) string {
	origin := fmt.Sprintf("by %s since %s (%q)", m.By, m.Since, m.Reason)
	if m.Step != model.MaintenanceEntered && m.Why != "" {
		return fmt.Sprintf("%s is still %s its maintenance %s: %s", host, m.Step, origin, m.Why)
	}
	return fmt.Sprintf("%s is in maintenance %s: `theseus host maintenance exit %[1]s` ends it", host, origin)
}

// restartInProgress returns the rolling restart that is in progress, or nil.
func restartInProgress(ctx context.Context, api *client.Client) (*restartSummary, error) {
	var jobs []model.Job
	if _, err := api.Read(ctx, "jobs", nil, &jobs); err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if j.Action == model.RestartAction && (j.State == model.JobRunning || j.State == model.JobWaiting) {
			return &restartSummary{Job: j.ID, Done: j.Done}, nil
		}
	}
	return nil, nil
}

// count adds the members, each with its step in the upgrade.
func (o *overview) count(peers []model.Peer, nodes []client.Node) {
	o.Members = []member{}
	led := slices.ContainsFunc(peers, func(p model.Peer) bool { return p.Leader })
	for _, p := range peers {
		m := member{Name: cmp.Or(p.Name, p.ConsensusID), Version: p.Version, Role: "observer", Ready: led && !p.Offline, Reason: p.Reason}
		if p.Voter {
			m.Role = "voter"
			o.Voters++
		}
		switch {
		case p.Voter && !p.Offline:
			o.Answering++
		case p.Voter:
			o.missing = append(o.missing, m.Name)
		case p.Offline:
			o.observersDown++
		}
		if p.Leader {
			m.Role, o.Leader = "leader", m.Name
		}
		if i := slices.IndexFunc(nodes, func(n client.Node) bool { return n.ID == p.ConsensusID }); i >= 0 {
			m.Step = nodes[i].Step
			m.stepWord = kind.StepWord(m.Step, nodes[i].Host)
		}
		o.Members = append(o.Members, m)
	}
	slices.SortFunc(o.Members, func(a, b member) int { return natural.Compare(a.Name, b.Name) })
	o.Quorum = o.Voters/2 + 1
}

// quorumError returns an error if the cluster has no quorum. An election in progress is not an error.
func (o *overview) quorumError() error {
	if o.Leader != "" || o.Answering >= o.Quorum {
		return nil
	}
	return model.Problemf(model.Unavailable, "the quorum is lost, so writes fail: %d of %d voters answer, and %d are needed. "+
		"Start the members that are down: %s. If they are lost for good, recover the quorum (docs/recovery.md)",
		o.Answering, o.Voters, o.Quorum, strings.Join(o.missing, ", "))
}

func (o *overview) print(w io.Writer) {
	table.Row(w, "theseus", fmt.Sprintf("%s, %d of %d voters answer, a quorum is %d", o.Version, o.Answering, o.Voters, o.Quorum))
	if o.observersDown > 0 {
		table.Row(w, "observers", fmt.Sprintf("%d of %d answer", len(o.Members)-o.Voters-o.observersDown, len(o.Members)-o.Voters))
	}
	table.Row(w, "led by", cmp.Or(o.Leader, "no member"))
	needs := o.otherNeeds()
	if p := o.Patching; p != nil {
		table.Said(w, "patched", p.Summary)
		if !o.nextIsRun(*p) {
			table.Said(w, "next", p.Next)
		}
		if len(p.Calls) > 0 || len(needs) == 0 { // do not say "no" above a call
			run.WriteNeeded(w, *p)
		}
	}
	table.Said(w, "needs you", needs...)
	o.printRuns(w)
	table.Said(w, "staging", o.Staging)
	if r := o.Restart; r != nil {
		table.Said(w, "restart", fmt.Sprintf("in progress, %d of %s restarted", r.Done, model.Counted(len(o.Members), "member")),
			"follow it with `theseus jobs log "+r.Job+" --follow`")
	}
	for _, s := range o.Services {
		table.Said(w, "service", servicecmd.Summary(s, o.hostsAtWork()...))
	}
	issues := servicecmd.OwnTestFaults(o.Services...)
	for _, issue := range o.Issues {
		if !slices.Contains(o.NeedsOperator, issue) && !o.summary.Says(issue) {
			issues = append(issues, issue)
		}
	}
	table.Said(w, "issue", issues...)
	table.Row(w, "")
	o.printMembers(w)
}

// otherNeeds returns what needs a person besides the calls of patching.
func (o *overview) otherNeeds() []string {
	needs := slices.Clone(o.NeedsOperator)
	for _, r := range o.Runs {
		if r.NeedsOperator && !o.isCalled(r.ID) {
			needs = append(needs, fmt.Sprintf("%s (%s): see `theseus run show %s`", r.Title, r.State, target.Short(r.ID)))
		}
	}
	return needs
}

// isCalled reports whether a call of patching is about a run.
func (o *overview) isCalled(run string) bool {
	return o.Patching != nil && slices.ContainsFunc(o.Patching.Calls, func(call model.OperatorCall) bool { return call.Run == run })
}

// hostsAtWork names the hosts that install or reboot in their turns.
func (o *overview) hostsAtWork() (names []string) {
	for _, m := range o.Members {
		if o.run.Hosts != nil && model.Step(m.Step) == model.StepLeaving {
			names = append(names, m.Name)
		}
	}
	return names
}

func (o *overview) printRuns(w io.Writer) {
	u := o.Upgrade
	if u == nil {
		table.Row(w, "upgrade", "none")
		return
	}
	noun, what := "upgrade", strings.TrimSpace(u.Service+" to "+u.label)
	t := run.ViewOf(o.run).Traits()
	if !t.Versioned {
		noun = "run"
		what = t.Title
	}
	table.Row(w, noun, fmt.Sprintf("%s: %s, %d %%", what, u.standing, u.Progress))
	o.printSummary(w)
	for _, r := range o.Runs {
		if r.ID != o.Upgrade.id {
			table.Said(w, "other run", fmt.Sprintf("%s: %s, %d of %d done; see `theseus run show %s`",
				r.Title, r.State, r.Done, len(r.Hosts), target.Short(r.ID)))
		}
	}
}

// printSummary writes the state of the run. A call about it has its cause and its commands already.
func (o *overview) printSummary(w io.Writer) {
	s := o.summary
	if o.eventful { // otherwise it repeats the row above
		table.Said(w, " ", s.Headline)
	}
	if o.isCalled(o.run.ID) {
		return
	}
	table.Said(w, " ", s.Next)
	for _, e := range s.Evidence {
		table.Said(w, "cause", e.String())
	}
	run.WriteChoices(w, s.Choices)
}

// nextIsRun reports whether the next step of patching is the wait of the run, which has its own rows.
func (o *overview) nextIsRun(p model.Patching) bool {
	endsThen := func(c view.Cause) bool { return c.Until != "" && c.Until == p.NextAt }
	ofRun := p.NextRun != "" && p.NextRun == o.run.ID
	return ofRun || slices.ContainsFunc(o.causes, endsThen)
}

func (o *overview) printMembers(w io.Writer) {
	columns := []string{"MEMBER", "VERSION", "ROLE", "READY", "STEP"}
	if o.Upgrade == nil {
		columns = columns[:4]
	} else if o.Upgrade.Service != "" {
		columns[1], columns[4] = "THESEUSD", "STEP OF "+o.Upgrade.Service
	}
	table.Row(w, columns...)
	for _, m := range o.Members {
		cells := []string{m.Name, m.Version, m.Role, cmp.Or(m.Reason, table.Yes(m.Ready)), m.stepWord}
		table.Row(w, cells[:len(columns)]...)
	}
}
