package legacy

import (
	"strings"

	"github.com/theseusd/theseus/model/spec"
)

// This file reads the param waiting-for of a member that runs release 1.7 or earlier.

// Awaited splits the text of a wait, whose obstacle is why. The subject is "" if the text has only the party.
func Awaited(what, why string) (subject, startHolds string, ofOperator bool) {
	what = strings.TrimSuffix(what, "; blocked by: "+why)
	what, startHolds, _ = strings.Cut(what, "; a start must wait for ")
	if what == "the operator" || what == "nothing: this run has ended" {
		return "", startHolds, what == "the operator"
	}
	subject, ofOperator = strings.CutPrefix(what, "the operator: ")
	return subject, startHolds, ofOperator
}

// Choices splits the choices of a wait into commands and effects.
func Choices(texts []string) (all []spec.Choice) {
	for _, text := range texts {
		choice := spec.Advise(text)
		if command, effect, _ := strings.Cut(text, ": "); strings.HasPrefix(text, "theseus ") {
			choice = spec.Offer(command, effect)
		}
		all = append(all, choice)
	}
	return all
}
