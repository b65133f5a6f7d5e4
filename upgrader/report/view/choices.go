package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// Choice is a step that an operator can take. One of its fields may be empty.
type Choice struct {
	Command string `json:"command,omitempty"`
	Effect  string `json:"effect,omitempty"`
}

// String returns the command and its effect in one line.
func (c Choice) String() string { return spec.Offer(c.Command, c.Effect).String() }

// WithCall returns the summary with the commands of a call about its run. They come first, because each cause of a call
// has its own safe command.
func (s Summary) WithCall(r Run, call model.OperatorCall) Summary {
	if !r.Ended() && len(r.AllCauses()) == 0 { // only the call knows the cause
		s.Next = sentence(call.Summary)
	}
	offered := []Choice{{Command: call.Command}}
	if call.On != "" {
		offered[0].Effect = "on " + call.On
	}
	if call.Wait != nil {
		for _, c := range call.Wait.Choices {
			offered = append(offered, Choice{c.Command, c.When})
		}
	}
	others := slices.Clone(s.Choices)
	for i, c := range offered {
		if same := indexOf(others, c.Command); same >= 0 {
			offered[i].Effect = cmp.Or(others[same].Effect, c.Effect)
			others = slices.Delete(others, same, same+1)
		}
	}
	s.Choices = append(offered, others...)
	return s
}

// choicesOf returns the choices of a run's wait. Waiting is none, because it needs no step.
func choicesOf(r Run) (all []Choice) {
	for _, c := range r.wait().Options {
		if c != spec.Wait {
			all = append(all, Choice{c.Command, cmp.Or(c.Effect, c.Gloss)})
		}
	}
	return all
}

// commandsOf is like choicesOf without the advice in prose, for a summary that has its own.
func commandsOf(r Run) []Choice {
	return slices.DeleteFunc(choicesOf(r), func(c Choice) bool { return c.Command == "" })
}

func indexOf(choices []Choice, command string) int {
	return slices.IndexFunc(choices, func(c Choice) bool { return c.Command == command })
}

// toFront moves the first choice whose command begins with some words to the front, as the usual next step.
func toFront(choices []Choice, words string) []Choice {
	i := slices.IndexFunc(choices, func(c Choice) bool { return strings.HasPrefix(c.Command, words) })
	if i < 0 {
		return choices
	}
	return slices.Concat(choices[i:i+1], choices[:i], choices[i+1:])
}
