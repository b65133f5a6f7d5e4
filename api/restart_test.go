package api

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// failedRestart is a cluster of one voter whose last rolling restart failed.
type failedRestart struct{}

func (failedRestart) Start(_ context.Context, by string, ignoreQuorum bool) (model.Job, error) {
	if !ignoreQuorum {
		return model.Job{}, model.Problemf(model.Refused, "it loses its quorum")
	}
	return model.Job{ID: "j", Action: "restart", State: model.JobWaiting, By: by}, nil
}

func (failedRestart) Last() (*model.Job, error) { return &model.Job{State: model.JobFailed}, nil }

func TestRestart_Route(t *testing.T) {
	m := readyMember(t)
	for body, status := range map[string]int{"": 422, `{"ignore":["quorum"]}`: 201, `{"ignore":["disk"]}`: 400, `{"force":true}`: 400} {
		m.want(t, "POST", "/api/v3/system/restart", body, status, "")
	}
	if text := m.want(t, "GET", "/metrics", "", 200, "").Body.String(); !strings.Contains(text, "theseus_restart_failed 1") {
		t.Errorf("the metrics lack the failed restart:\n%s", text)
	}
}
