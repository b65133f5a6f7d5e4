package drive

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Subject is the software that an upgrade replaces on each host: theseusd or services. The same
// tables drive both. It is called from one goroutine.
type Subject interface {
	// Survey asks every host whether its instance is healthy, and which one leads. The tables
	// pick the next host by the answers.
	Survey(ctx context.Context, p ledger.Picture, up *model.Upgrade) (Survey, error)
	// Prepared returns the attempt that this member is ready to claim a turn for, or 0.
	Prepared(up *model.Upgrade) int
	// Do performs an effect on this member. The same effect may be requested again.
	Do(ctx context.Context, p ledger.Picture, up *model.Upgrade, a rollout.Action) error
}

// Survey holds the hosts' answers.
type Survey struct {
	Healthy map[string]bool // by member ID; missing if the member did not answer
	// Problems is set for theseusd. It lists the members that block the next turn, with remedies.
	Problems []string
	// These fields are set for a service: the members whose instances lead, and why instances are
	// unhealthy.
	Leaders []string
	Reasons map[string]string
	// Instances is set for a patch or a reboot. It holds the state of each member's services; Reasons
	// then describes theseusd.
	Instances map[string][]model.Instance
}

// ErrPending is returned by a Subject whose work continues in the background. The Subject wakes the
// loop when the work ends, and Do is called again.
var ErrPending = errors.New("it continues in the background")

// subject returns the Subject of an upgrade.
func (d *Driver) subject(up *model.Upgrade) Subject {
	if kind.Of(up).MovesCluster {
		return d.Daemon
	}
	return d.Services
}
