package deploy

import (
	"context"

	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

// commandFindings returns the reasons why the commands of an image would fail once the service is stopped.
func commandFindings(ctx context.Context, s records.Service, v records.View,
	image, member string) ([]model.Finding, error) {
	next, err := s.Reachable(v, image)
	if err != nil {
		return nil, err
	}
	r, err := instance.NewRunner(s, v.RunAs, member)
	if err != nil {
		return nil, err
	}
	return r.OutageFindings(ctx, next)
}
