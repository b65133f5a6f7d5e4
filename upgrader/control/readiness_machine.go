package control

import (
	"context"
	"encoding/json"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// pathMachine asks a member to run the preflight checks on its host.
const pathMachine = "/upgrade/preflight"

// PreflightQuestion carries an upgrade's requirements to a member. It is empty if nothing is staged.
type PreflightQuestion struct {
	Image   string `json:"image,omitempty"`   // for the member's platform
	Archive string `json:"archive,omitempty"` // the package's digest
	Size    int64  `json:"size,omitempty"`
	Disk    int64  `json:"disk,omitempty"` // required by the package
	Memory  int64  `json:"memory,omitempty"`
}

// PreflightAnswer holds a member's preflight findings, and when it received and answered the request.
type PreflightAnswer struct {
	Heard    time.Time       `json:"heard"` // by the member's wall clock
	Said     time.Time       `json:"said"`
	Findings []model.Finding `json:"findings"`
}

// AsksFor returns a package's requirements for every host. Those of a package of services are not among them,
// because they apply only to the services' hosts.
func AsksFor(a model.Archive) PreflightQuestion {
	q := PreflightQuestion{Archive: a.Digest, Size: a.Size}
	if a.Rules != nil && !a.OfServices() {
		q.Disk, q.Memory = a.Rules.Disk, a.Rules.Memory
	}
	return q
}

func (c *Checker) answerMachine(ctx context.Context, in json.RawMessage) (any, error) {
	a := PreflightAnswer{Heard: preflight.Wall()}
	var q PreflightQuestion
	err := json.Unmarshal(in, &q)
	if err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	if a.Findings, err = c.Jobs.Machine(ctx, q); err != nil {
		return nil, err
	}
	a.Said = preflight.Wall()
	return a, nil
}
