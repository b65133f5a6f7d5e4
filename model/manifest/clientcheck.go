package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
)

// This file describes the client checks of a recipe. Each tries one thing that a client does, at one listener.
// A check counts only in comparison: one that passed before an update must pass after it.

const (
	// CheckCommand is the command of a recipe that prints a CheckList as JSON.
	CheckCommand = "clients"
	// CheckSelectionKey is the environment variable in which Command receives a CheckSelection as JSON.
	CheckSelectionKey = "THESEUS_CHECKS"
	// CheckSkipKey is the key of the env file that lists the targets to leave out, or is "all".
	CheckSkipKey = "SKIP_CLIENT_CHECKS"
	// OwnTest stands among the names of services for the healthy command of host.yaml. No service can have that name.
	OwnTest = "the host's own test"
	// MaxChecks is the highest number of checks of one instance.
	MaxChecks = 256
)

// CheckResult is the outcome of a check.
type CheckResult string

const (
	CheckPassed    CheckResult = "passed"
	CheckFailed    CheckResult = "failed"    // the instance itself does not serve
	CheckRefused   CheckResult = "refused"   // it rejects the credentials, so further tries could lock the account
	CheckUnreached CheckResult = "unreached" // the cause may be a server behind the instance
	CheckUntried   CheckResult = "untried"   // the check cannot run, which says nothing about the instance
)

// CheckFailures are the results of a check that has run, and has not passed.
var CheckFailures = []CheckResult{CheckFailed, CheckRefused, CheckUnreached}

// The steps in which a client logs in. Journals store these names, so they never change.
const (
	Login        = "the login"
	LoginQuery   = "a login with a query"
	LoginChannel = "a login with a channel"
)

// IsLogin reports whether a client logs in for the check.
func (c ClientCheck) IsLogin() bool {
	return c.Step == Login || c.Step == LoginQuery || c.Step == LoginChannel
}

// ClientCheck is one step of a client, with its result.
type ClientCheck struct {
	Step   string      `json:"step"`             // such as "the login"
	Target string      `json:"target,omitempty"` // an address, a URL or a name, without spaces
	Result CheckResult `json:"result"`
	Detail string      `json:"detail,omitempty"` // the error, or how to allow an untried check
	Remedy string      `json:"remedy,omitempty"` // for a refusal that no update has caused
	// Full is set with Unreached if the server has answered that it is full, or limits this client.
	Full bool `json:"full,omitempty"`
	// Presumed is set if the check need not be meant to pass. It stops counting once it has failed outside a run.
	Presumed bool `json:"presumed,omitempty"`
	// Optional is set if many working installations fail the check, so that no note names it.
	Optional bool `json:"optional,omitempty"`
	// Costly is set if a server may count the check against this host. A bake does not repeat it.
	Costly bool `json:"costly,omitempty"`
	// Servers holds IP:PORT of each server to which a balancer sends the target's clients now, if it has several to choose from.
	Servers []string `json:"servers,omitempty"`
	// LastCrash identifies the last crash that the instance has repaired without systemd, if the check knows one.
	LastCrash string `json:"last-crash,omitempty"`
}

// Name identifies a check within its instance. Journals store it, so steps and targets must not be reworded.
func (c ClientCheck) Name() string { return strings.TrimSuffix(c.Step+" at "+c.Target, " at ") }

func (c ClientCheck) String() string {
	switch c.Result {
	case CheckPassed:
		return c.Name() + " works"
	case CheckUntried:
		return c.Name() + " is not tried: " + c.Detail
	}
	if c.Full {
		return c.Name() + " is turned away by a full or limited server (" + c.Detail + ")"
	}
	return c.Name() + " fails (" + c.Detail + ")"
}

// CheckList holds checks of one instance.
type CheckList []ClientCheck

// Where returns the checks for which keep is true.
func (l CheckList) Where(keep func(ClientCheck) bool) (some CheckList) {
	for _, c := range l {
		if keep(c) {
			some = append(some, c)
		}
	}
	return some
}

// With returns the checks that have one of these results.
func (l CheckList) With(results ...CheckResult) CheckList {
	return l.Where(func(c ClientCheck) bool { return slices.Contains(results, c.Result) })
}

// Full returns the checks that a full or limited server has turned away.
func (l CheckList) Full() CheckList { return l.Where(func(c ClientCheck) bool { return c.Full }) }

// Has reports whether l has a check with the name of c.
func (l CheckList) Has(c ClientCheck) bool {
	return slices.ContainsFunc(l, func(other ClientCheck) bool { return other.Name() == c.Name() })
}

// HasStep reports whether l has the step of c at any target.
func (l CheckList) HasStep(c ClientCheck) bool {
	return slices.ContainsFunc(l, func(other ClientCheck) bool { return other.Step == c.Step })
}

// Without returns the checks whose names are not in others.
func (l CheckList) Without(others CheckList) CheckList {
	return l.Where(func(c ClientCheck) bool { return !others.Has(c) })
}

// Union returns l, and the checks that only others has.
func (l CheckList) Union(others CheckList) CheckList { return slices.Concat(l, others.Without(l)) }

// Names returns the name of each check.
func (l CheckList) Names() (names []string) {
	for _, c := range l {
		names = append(names, c.Name())
	}
	return names
}

// String describes the first check, and counts the others.
func (l CheckList) String() string {
	var all []string
	for _, c := range l {
		all = append(all, c.String())
	}
	return natural.List(all, 1)
}

// CheckSelection names the checks to run. The zero CheckSelection is all of them.
type CheckSelection struct {
	Only   []string `json:"only,omitempty"`
	Except []string `json:"except,omitempty"`
}

// Includes reports whether a check is to run.
func (s CheckSelection) Includes(c ClientCheck) bool {
	if slices.Contains(s.Except, c.Name()) {
		return false
	}
	return len(s.Only) == 0 || slices.Contains(s.Only, c.Name())
}

// CheckReport is the answer of a host.
type CheckReport struct {
	Checks  CheckList `json:"checks,omitempty"`
	Unknown string    `json:"unknown,omitempty"` // why no check has run
	// Unsupported is set with Unknown if another try cannot help, as when the member does not have the service.
	Unsupported bool `json:"unsupported,omitempty"`
}

// FewNotes shortens a list of notes for a summary.
func FewNotes(notes []string) []string {
	const limit = 4
	if len(notes) <= limit+1 {
		return notes
	}
	return append(slices.Clone(notes[:limit]), fmt.Sprintf("has %d more notes: see `theseus service test` on its hosts", len(notes)-limit))
}

// Notes describes the steps that an update could break unnoticed, each with its remedy.
func (r CheckReport) Notes() (notes []string) {
	if r.Unknown != "" {
		return []string{"no client check can run: " + r.Unknown}
	}
	for _, c := range r.Checks {
		switch {
		case c.Optional, c.Result == CheckPassed:
		case c.Result == CheckUntried:
			notes = append(notes, c.String())
		default:
			notes = append(notes, strings.TrimSuffix(c.Name()+" does not count, because it has failed: "+c.Detail+"; "+c.Remedy, "; "))
		}
	}
	return notes
}

// MergeNotes turns the notes of several hosts into lines such as "on n1, n2: NOTE", with each note once.
func MergeNotes(byHost map[string][]string) (lines []string) {
	var notes []string
	hosts := map[string][]string{}
	for _, host := range slices.SortedFunc(maps.Keys(byHost), natural.Compare) {
		for _, note := range byHost[host] {
			if hosts[note] == nil {
				notes = append(notes, note)
			}
			hosts[note] = append(hosts[note], host)
		}
	}
	for _, note := range notes {
		lines = append(lines, "on "+natural.List(hosts[note], 3)+": "+note)
	}
	return lines
}
