package spec

// Choice is a step that a wait offers to an operator: a command, or advice in Effect alone.
type Choice struct {
	Command string `json:"command,omitempty"`
	Effect  string `json:"effect,omitempty"`
	// Gloss describes a command that has no Effect. A summary shows it, and String does not.
	Gloss string `json:"gloss,omitempty"`
}

// Wait is among the choices of a wait that can end by itself.
var Wait = Choice{Effect: "wait"}

// Offer returns the choice of a command. effect may be "".
func Offer(command, effect string) Choice { return Choice{Command: command, Effect: effect} }

// Advise returns a choice that has no command.
func Advise(text string) Choice { return Choice{Effect: text} }

// String returns the form of the param waiting-for.choices.
func (c Choice) String() string {
	if c.Command == "" || c.Effect == "" {
		return c.Command + c.Effect
	}
	return c.Command + ": " + c.Effect
}

// Choices are the commands that the status of every run may offer.
type Choices struct{ Rollback, Complete, Stop, Discard Choice }
