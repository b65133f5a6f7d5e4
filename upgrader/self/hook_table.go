package self

import "github.com/theseusd/theseus/upgrader/rollout"

// hookSituation is the state of the post hook.
type hookSituation struct {
	pending bool // the post hook has not run for the current or last turn
	hasTurn bool // the member still has that turn
}

const runPost action = "run the post hook, and note it if that fails"

func hookRows() []rollout.Row[hookSituation, action] {
	return []rollout.Row[hookSituation, action]{
		rollout.When("every member", "its turn has ended, with any outcome, and the post hook has not run since", postDue, runPost),
	}
}

// postDue reports whether to run the post hook. The hook is due even after a crash or a change of version, so
// that a member taken out of a load balancer is always put back.
func postDue(s hookSituation) bool { return s.pending && !s.hasTurn }
