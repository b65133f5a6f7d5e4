package api

import (
	"context"
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// steering keeps the blackouts, the sources of alerts and the approvals.
type steering interface {
	Blackouts(now time.Time) ([]model.BlackoutStatus, error)
	SetBlackout(ctx context.Context, b model.Blackout, by string) (model.BlackoutStatus, error)
	RemoveBlackout(ctx context.Context, name string) error

	AlertSources() ([]model.AlertSourceStatus, error)
	SetAlertSource(ctx context.Context, q model.AlertSourceRequest, by string) (model.AlertSourceStatus, error)
	TestAlertSource(ctx context.Context, name string) ([]model.AlertTest, error)
	RemoveAlertSource(ctx context.Context, name string) error

	ApprovalList(run string) (model.ApprovalList, error)
	Approve(ctx context.Context, run string, q model.ApprovalRequest, by string) (model.ApprovalList, error)
}

type steeringRoutes struct {
	steering
	guards guards
}

func (a *API) routeSteering() {
	const blackouts, alerts, approval = rest.Root + "/blackouts", rest.Root + "/alerts", rest.Root + "/runs/{id}/approval"
	r, s := a.router, &a.steering
	r.Get(blackouts, a.read(viewer, s.blackouts))
	r.Put(blackouts+"/{name}", a.write(operator, a.gate.reread(a.guarded(s.setBlackout))).WithBody())
	r.Delete(blackouts+"/{name}", a.write(operator, a.gate.reread(a.guarded(s.removeBlackout))))
	r.Get(alerts, a.read(viewer, s.alerts))
	r.Put(alerts+"/{name}", a.write(admin, a.gate.reread(a.guarded(s.setAlerts))).WithBody())
	r.Delete(alerts+"/{name}", a.write(admin, a.gate.reread(a.guarded(s.removeAlerts))))
	r.Post(alerts+"/{name}/test", a.write(operator, s.testAlerts))
	r.Get(approval, a.read(viewer, s.approvalList).ThatIsCostly())
	r.Post(approval, a.write(operator, s.approve).WithBody())
}

// readNamed reads a body, and sets its field name from the path.
func readNamed[T any](r *http.Request, body *T, name *string) error {
	if err := rest.ReadStrict(r, body); err != nil {
		return err
	}
	if *name != "" && *name != r.PathValue("name") {
		return model.Problemf(model.Malformed, "name: %.70q is not the name in the path: leave it out", *name)
	}
	*name = r.PathValue("name")
	return nil
}

func (s *steeringRoutes) blackouts(http.Header, *http.Request) (int, any, error) {
	all, err := s.Blackouts(time.Now())
	return http.StatusOK, showBlackouts(all), err
}

func (s *steeringRoutes) setBlackout(_ http.Header, r *http.Request) (int, any, error) {
	var b model.Blackout
	if err := readNamed(r, &b, &b.Name); err != nil {
		return 0, nil, err
	}
	status, err := s.SetBlackout(r.Context(), b, rest.User(r))
	return http.StatusOK, status, err
}

func (s *steeringRoutes) removeBlackout(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, s.RemoveBlackout(r.Context(), r.PathValue("name"))
}

func (s *steeringRoutes) alerts(http.Header, *http.Request) (int, any, error) {
	all, err := s.AlertSources()
	return http.StatusOK, all, err
}

func (s *steeringRoutes) setAlerts(_ http.Header, r *http.Request) (int, any, error) {
	var q model.AlertSourceRequest
	if err := readNamed(r, &q, &q.Name); err != nil {
		return 0, nil, err
	}
	status, err := s.SetAlertSource(r.Context(), q, rest.User(r))
	return http.StatusOK, status, err
}

func (s *steeringRoutes) removeAlerts(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, s.RemoveAlertSource(r.Context(), r.PathValue("name"))
}

func (s *steeringRoutes) testAlerts(_ http.Header, r *http.Request) (int, any, error) {
	all, err := s.TestAlertSource(r.Context(), r.PathValue("name"))
	return http.StatusOK, all, err
}

func (s *steeringRoutes) approvalList(_ http.Header, r *http.Request) (int, any, error) {
	list, err := s.ApprovalList(r.PathValue("id"))
	if err != nil {
		return 0, nil, err
	}
	list.ReliesOn, err = s.guards.RunReliance(r.Context(), r.PathValue("id"))
	return http.StatusOK, showApproval(list), err
}

func (s *steeringRoutes) approve(_ http.Header, r *http.Request) (int, any, error) {
	var q model.ApprovalRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	reliesOn, err := s.guards.RunReliance(r.Context(), r.PathValue("id")) // the run may end soon after its approval
	if err != nil {
		return 0, nil, err
	}
	list, err := s.Approve(r.Context(), r.PathValue("id"), q, rest.User(r))
	list.ReliesOn = reliesOn
	return http.StatusOK, list, err
}
