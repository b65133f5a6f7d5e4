// Package confirm binds a request to the state that a person saw before confirming it.
//
// A read returns a State beside the facts that it covers, and the write sends it back in a header. The API compares it
// with the records. The request's first log command carries it too, so that the log decides a race.
package confirm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Header is the request header that holds a State.
const Header = "X-Theseus-Confirm"

// Limit is the greatest length of a State's text, in bytes.
const Limit = 32 << 10

// Kind says what a State describes.
type Kind string

// These kinds are the actions on a run, whose ID is the name. Each covers only the facts that change its effect.
const (
	Start    Kind = "start"
	Cancel   Kind = "cancel"
	Resume   Kind = "resume"
	Pause    Kind = "pause"
	Complete Kind = "complete"
	Rollback Kind = "rollback"
	Unstage  Kind = "unstage"
)

// These kinds are other records.
const (
	Blackout       Kind = "blackout"
	Schedule       Kind = "schedule"
	BackupSchedule Kind = "backup-schedule"
	Withheld       Kind = "withheld" // the name is PACKAGE[=VERSION]
	Host           Kind = "host"     // its maintenance or its turn
	User           Kind = "user"     // the value is the role
	Receiver       Kind = "receiver"
	Profiles       Kind = "profiles" // the name has one profile in each line
)

// These kinds are lists that no record holds. The request's handler compares them, and puts the list into its command.
const (
	Plan   Kind = "plan"   // of a patch, an undo or a reboot
	Alerts Kind = "alerts" // that hold the named run
)

// nouns names the subject of each kind in a refusal.
var nouns = map[Kind]string{
	Start: "the run", Cancel: "the run", Resume: "the run", Pause: "the run", Complete: "the run", Rollback: "the run",
	Unstage: "the run", Blackout: "the blackout", Schedule: "the schedule", BackupSchedule: "the backup schedule",
	Withheld: "the withheld version", Host: "the host's maintenance or turn", User: "the user", Receiver: "the receiver",
	Profiles: "a profile", Plan: "the plan", Alerts: "the list of alerts",
}

// OfRun reports whether k is an action on a run.
func (k Kind) OfRun() bool { return nouns[k] == nouns[Start] }

// OnRecord reports whether the records alone give a State of this kind.
func (k Kind) OnRecord() bool { return k != Plan && k != Alerts }

// None is the value of something that does not exist.
const None = "none"

// State identifies the condition of one subject.
type State struct {
	Kind  Kind
	Name  string // may be empty
	Value string // a digest, an ID or None
}

// Of returns the State whose value is the digest of facts. The facts must have a JSON form.
func Of[T any](kind Kind, name string, facts T) State {
	raw, err := json.Marshal(facts)
	if err != nil {
		panic(fmt.Sprintf("the facts of the %s have no JSON: %v", kind, err)) // they are our own structs
	}
	return State{kind, name, fmt.Sprintf("%.16x", sha256.Sum256(raw))}
}

// String returns the form of the header: KIND/NAME=VALUE, with the name escaped as in a URL's path.
func (s State) String() string { return string(s.Kind) + "/" + url.PathEscape(s.Name) + "=" + s.Value }

// Parse reads the result of String.
func Parse(text string) (State, error) {
	split := strings.LastIndex(text, "=")
	kind, escaped, named := strings.Cut(text[:max(split, 0)], "/")
	name, err := url.PathUnescape(escaped)
	s := State{Kind(kind), name, text[split+1:]}
	if !named || err != nil || nouns[s.Kind] == "" || s.Value == "" || len(s.String()) > Limit {
		return State{}, model.Problemf(model.Malformed,
			"header %s: %.70q is not KIND/NAME=VALUE: send the field confirm of a read unchanged", Header, text)
	}
	return s, nil
}

// Changed returns the refusal of a request whose State is no longer the present one.
func (s State) Changed() error {
	if s.Value == None && s.Name != "" && s.Kind != Host {
		return model.Problemf(model.Conflict, "%s %.70q exists already, so nothing was done: choose another name",
			nouns[s.Kind], s.Name)
	}
	return model.Problemf(model.Conflict,
		"%s has changed since it was shown, so nothing was done: look at it again, and then repeat the request", nouns[s.Kind])
}

// Set holds the header's values by KIND/NAME, for a read that shows several subjects.
type Set map[string]string

// Add puts a State into the set.
func (set Set) Add(s State) { set[string(s.Kind)+"/"+s.Name] = s.String() }

// Get returns the header's value for a subject, or "".
func (set Set) Get(kind Kind, name string) string { return set[string(kind)+"/"+name] }
