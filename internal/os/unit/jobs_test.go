package unit

import (
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

var companions = []Companion{{Name: "web.service"}, {Name: "app.timer", Trigger: true}, {Name: "app.socket", Trigger: true}, {Name: "jobs.target", Unsteady: true}}

func TestStop_Outcomes(t *testing.T) {
	type testCase struct {
		before, after    fakehost.Props
		deny, calls, err string
	}
	const socket, both = "Stop app.socket", "Stop app.socket, Stop app.service"
	fakehost.Each(t, map[string]testCase{
		"running":              {before: fakehost.Props{"MainPID": uint32(fakehost.FirstPID + 1)}, calls: both},
		"stopped":              {before: fakehost.Inactive, calls: socket},
		"about to start":       {before: fakehost.Queued, calls: both},
		"about to restart":     {before: restarting, calls: both},
		"cancelled":            {after: fakehost.Props{}, calls: both, err: "another job cancelled it"},
		"started again":        {after: fakehost.Props{"InvocationID": []byte{2}}, calls: both},
		"process survives":     {before: fakehost.Props{"MainPID": uint32(fakehost.FirstPID)}, calls: both, err: "still runs"},
		"socket refuses":       {deny: socket, calls: socket, err: "denied"},
		"service refuses":      {deny: "Stop app.service", calls: both, err: "denied"},
		"companion is awaited": {deny: "GetAll web.service", calls: both, err: "denied"},
		"job is not awaited":   {deny: "GetAll jobs.target", calls: both},
	}, func(h *fakehost.Host, c testCase) {
		h.Process(fakehost.Process{})
		h.Unit("app.socket")
		h.Unit(app.Name, c.before)
		h.Deny(c.deny)
		if c.after != nil {
			h.Leaves("Stop app.service", c.after)
		}
		h.Fails(app.Stop(h.Context(), companions), c.err)
		fakehost.Equal(h, h.Calls(), c.calls)
	})
}

func TestStart_Outcomes(t *testing.T) {
	type testCase struct {
		after     fakehost.Props
		deny, err string
	}
	fakehost.Each(t, map[string]testCase{
		"starts":          {},
		"exits":           {after: fakehost.Failed, err: "app.service has failed"},
		"keeps crashing":  {after: fakehost.Props{"Job": fakehost.Job{ID: 1}, "NRestarts": uint32(2)}, err: "is inactive"},
		"skipped":         {after: fakehost.Props{"Conditions": []fakehost.Condition{{Name: "C", Value: "x"}}}, err: "conditions are not met (C=x)"},
		"refused":         {deny: "Start app.service", err: "denied"},
		"companion fails": {deny: "Start web.service"},
	}, func(h *fakehost.Host, c testCase) {
		h.Answer("systemd-analyze", "echo Conditions failed.; exit 1")
		h.Unit(app.Name, fakehost.Inactive)
		h.Deny(c.deny)
		if c.after != nil {
			h.Leaves("Start app.service", c.after)
		}
		h.Fails(app.Start(h.Context(), companions), c.err)
		fakehost.Equal(h, h.Calls(), "Start app.socket, Start app.service, Start web.service, Start app.timer, Start jobs.target ignore-requirements"+map[bool]string{true: ", systemd-analyze condition C=x"}[c.after["Conditions"] != nil])
	})
}

func TestStart_WaitsForJob(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit(app.Name, fakehost.Queued)
		h.Leaves("Start app.service", fakehost.Props{"NRestarts": uint32(1)})
		queries := 0
		h.On("GetAll app.service", func() error {
			if queries++; queries == 4 {
				h.Unit(app.Name, fakehost.Props{"ActiveState": "active", "Job": fakehost.Job{}})
			}
			return nil
		})
		h.Check(app.Start(h.Context(), nil))
	})
}

func TestRevive_ReportsFirstFailure(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Deny("Start app.timer")
		h.Deny("Start app.socket")
		h.Fails(app.Revive(h.Context(), companions), "app.timer was stopped with app.service")
		fakehost.Equal(h, h.Calls(), "Start web.service, Start app.timer, Start app.socket")
	})
}

func TestEnable_StartsAfterReload(t *testing.T) {
	fakehost.Each(t, map[string]string{"enabled": "", "not enabled": "EnableUnitFiles", "not reloaded": "Reload"}, func(h *fakehost.Host, denied string) {
		h.Deny(denied + " " + fakehost.Manager)
		fakehost.Equal(h, app.Enable(h.Context()) == nil, denied == "")
		fakehost.Equal(h, h.Calls() == "Start app.service", denied == "")
	})
}
