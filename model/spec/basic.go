package spec

import (
	"cmp"
	"fmt"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Basic has the Answers of the simplest kind of run: it has no package and no versions, and gives each host one turn.
type Basic struct {
	// Title is the result of Label, and is used in the other lines.
	Title func(a model.Archive) string
}

func (Basic) Unit(_ *model.Upgrade, row model.Progress, _ model.Member) Unit {
	return Unit{Arrived: row.Step == model.StepDone || row.Step == model.StepSkipped}
}

func (Basic) Refuses(model.Archive, map[string]model.Member, string, string) (why, remedy string) {
	return "", ""
}

func (Basic) EarlierFirst(model.Archive) []string { return nil }

func (Basic) Order(_ *model.Upgrade, s Survey, a, b model.Progress) int {
	return cmp.Or(s.ByRole(a.ID, b.ID), ByRank(a, b))
}

func (Basic) StoresFile(model.Archive) bool              { return false }
func (Basic) Ignorable() []string                        { return nil }
func (Basic) Only(model.Archive) []string                { return nil }
func (Basic) Idle(model.Progress) bool                   { return false }
func (Basic) LeavesSilentHosts(model.Archive) bool       { return false }
func (Basic) Carried(w model.HostWork) model.HostWork    { return w }
func (Basic) Recovered(model.Progress) bool              { return false }
func (b Basic) Work(a model.Archive) string              { return b.Name(a) }
func (Basic) Reserves(*model.Upgrade, string) bool       { return false }
func (Basic) MayReboot(model.Archive) bool               { return false }
func (Basic) Reboots(model.Archive, model.Progress) bool { return false }

func (b Basic) Name(a model.Archive) string                          { return "the " + b.Title(a) }
func (b Basic) Label(a model.Archive) string                         { return b.Title(a) }
func (Basic) Variant(model.Archive) string                           { return "" }
func (b Basic) Subject(a model.Archive, _, _ string) string          { return b.Name(a) }
func (b Basic) Change(a model.Archive, _, _, _ string) string        { return b.Name(a) }
func (b Basic) Complete(a model.Archive) string                      { return b.Name(a) + " ends" }
func (b Basic) Completed(a model.Archive, _ string) string           { return b.Name(a) }
func (Basic) Checked(*model.Upgrade, map[string]model.Member) string { return "" }
func (Basic) Repeats(*model.Upgrade) bool                            { return false }
func (Basic) Attention(*model.Upgrade) Attention                     { return Attention{} }
func (Basic) ApprovedBy(*model.Upgrade, model.Act) bool              { return false }
func (Basic) AddToReceipt(*model.Upgrade, *model.Receipt)            {}

func (b Basic) Start(a model.Archive) string {
	return "the hosts that are not done are checked again, and " + b.Name(a) + " continues"
}

func (Basic) Step(_ *model.Upgrade, row model.Progress, _ Unit) string {
	switch row.Step {
	case model.StepWaiting:
		return "checks whether its services can spare it"
	case model.StepDraining:
		return "drains and hands over"
	case model.StepLeaving:
		return "is out of service"
	case model.StepProbation:
		return "is on probation"
	}
	return "has claimed its turn"
}

func (Basic) Turn(up *model.Upgrade, row model.Progress, host string) string {
	switch row.Step {
	case model.StepDraining:
		return host + " to be drained, and to hand over what it leads"
	case model.StepLeaving:
		return host + ", which is out of service"
	case model.StepProbation:
		return fmt.Sprintf("%s to stay healthy for %s", host, timetext.Span(up.Options.Probation))
	}
	return host + " to be ready for its turn"
}

func (Basic) NextTurn(*model.Upgrade) string {
	return "every host to be healthy before the next one takes its turn"
}

func (Basic) Verification(_, limit string) string { return "a last health check on every host" + limit }

func (b Basic) Finished(up *model.Upgrade, _ map[string]model.Member, but []string) string {
	return b.Name(up.Archive) + " has reached " + EveryHost(but)
}

func (Basic) Reverted(_ model.Progress, host, from, to string) string {
	return host + " was reverted from " + from + " to " + to
}

func (Basic) Advice(*model.Upgrade, map[string]model.Member) (first []Choice, start string) {
	return nil, "continue with the hosts that are not done"
}
