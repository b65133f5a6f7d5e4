// Package option declares the options of a run, each in one row of a table.
//
// The client library links this package, so it imports only model. Package optiontext checks and prints the values.
package option

import (
	"cmp"
	"slices"
	"time"
)

// Option is a row of Table.
type Option struct {
	Name string // in the API, in camel case
	Flag string
	Type Type

	Default     time.Duration // of a Duration
	Least, Most time.Duration // of a Duration
	Choices     []string      // of a Choice; the first is the default

	Level   int    // the protocol level that it needs; a new option has that of this build
	Kinds   Kinds  // the runs on which it has an effect; by default all
	Instead string // the remedy for the other runs; by default "leave it out"

	Group    string // its heading in the help
	Help     string
	HostHelp string // replaces Help in the commands for hosts
}

// Type is the form of an option's value.
type Type string

const (
	Switch   Type = "switch"
	Waiver   Type = "waiver" // a switch on the command line, and the word "none" elsewhere
	Number   Type = "number" // whole, and not negative
	Duration Type = "duration"
	Choice   Type = "choice"
	Count    Type = "count" // of hosts: a number or a percentage
	Selector Type = "selector"
	Label    Type = "label" // the name of one
	List     Type = "list"
	Text     Type = "text" // checked by the code that acts on it
)

// Kinds is a set of kinds of run.
type Kinds struct {
	Words string   // for people
	Nouns []string // as kind.Noun returns them
}

// Named returns the option with a name, or the zero Option.
func Named(name string) Option {
	for _, o := range Table {
		if o.Name == name {
			return o
		}
	}
	return Option{}
}

// Selection returns the names of the options that select and order hosts.
func Selection() (names []string) {
	for _, o := range Table {
		if o.Group == Selecting {
			names = append(names, o.Name)
		}
	}
	return names
}

// For reports whether the option has an effect on the kind of run with that noun.
func (o Option) For(noun string) bool {
	return o.Kinds.Nouns == nil || slices.Contains(o.Kinds.Nouns, noun)
}

// Refusal explains why a kind of run refuses the option, or returns "". It leaves the options with a field in
// model.Options to control.IneffectiveOptions, because releases accept some of their values for every kind.
func (o Option) Refusal(noun string) (why, remedy string) {
	if o.For(noun) || !o.RecordedInMore() {
		return "", ""
	}
	return "it is for " + o.Kinds.Words, cmp.Or(o.Instead, "leave it out")
}

// Scheduled reports whether a patch schedule can have the option. A schedule has its own window.
func (o Option) Scheduled() bool { return o.For(Patch) && o.Group != Scheduling }

// RecordedInMore reports whether model.Options holds the option in More, and not in a field.
func (o Option) RecordedInMore() bool { return o.Level >= 7 }

// SentInMore reports whether requests and schedules do so too.
func (o Option) SentInMore() bool { return o.Level >= 12 }
