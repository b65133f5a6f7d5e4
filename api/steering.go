package api

import (
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

func (a *API) routeSteering() {
	const blackouts, alerts, approval = rest.Root + "/blackouts", rest.Root + "/alerts", rest.Root + "/runs/{id}/approval"
	r := a.router
	r.Get(blackouts, a.read(viewer, a.listBlackouts))
	r.Put(blackouts+"/{name}", a.write(operator, a.reread(a.guarded(a.setBlackout))).WithBody())
	r.Delete(blackouts+"/{name}", a.write(operator, a.reread(a.guarded(a.removeBlackout))))
	r.Get(alerts, a.read(viewer, a.listAlerts))
	r.Put(alerts+"/{name}", a.write(admin, a.reread(a.guarded(a.setAlerts))).WithBody())
	r.Delete(alerts+"/{name}", a.write(admin, a.reread(a.guarded(a.removeAlerts))))
	r.Post(alerts+"/{name}/test", a.write(operator, a.testAlerts))
	r.Get(approval, a.read(viewer, a.approvalList).ThatIsCostly())
	r.Post(approval, a.write(operator, a.approve).WithBody())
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

func (a *API) listBlackouts(http.Header, *http.Request) (int, any, error) {
	all, err := a.Hosts.Blackouts(time.Now())
	return http.StatusOK, showBlackouts(all), err
}

func (a *API) setBlackout(_ http.Header, r *http.Request) (int, any, error) {
	var b model.Blackout
	if err := readNamed(r, &b, &b.Name); err != nil {
		return 0, nil, err
	}
	status, err := a.Hosts.SetBlackout(r.Context(), b, rest.User(r))
	return http.StatusOK, status, err
}

func (a *API) removeBlackout(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Hosts.RemoveBlackout(r.Context(), r.PathValue("name"))
}

func (a *API) listAlerts(http.Header, *http.Request) (int, any, error) {
	all, err := a.Hosts.AlertSources()
	return http.StatusOK, all, err
}

func (a *API) setAlerts(_ http.Header, r *http.Request) (int, any, error) {
	var q model.AlertSourceRequest
	if err := readNamed(r, &q, &q.Name); err != nil {
		return 0, nil, err
	}
	status, err := a.Hosts.SetAlertSource(r.Context(), q, rest.User(r))
	return http.StatusOK, status, err
}

func (a *API) removeAlerts(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Hosts.RemoveAlertSource(r.Context(), r.PathValue("name"))
}

func (a *API) testAlerts(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.Hosts.TestAlertSource(r.Context(), r.PathValue("name"))
	return http.StatusOK, all, err
}

func (a *API) approvalList(_ http.Header, r *http.Request) (int, any, error) {
	list, err := a.Hosts.ApprovalList(r.PathValue("id"))
	if err != nil {
		return 0, nil, err
	}
	list.ReliesOn, err = a.Hosts.RunReliance(r.Context(), r.PathValue("id"))
	return http.StatusOK, showApproval(list), err
}

func (a *API) approve(_ http.Header, r *http.Request) (int, any, error) {
	var q model.ApprovalRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	reliesOn, err := a.Hosts.RunReliance(r.Context(), r.PathValue("id")) // the run may end soon after its approval
	if err != nil {
		return 0, nil, err
	}
	list, err := a.Hosts.Approve(r.Context(), r.PathValue("id"), q, rest.User(r))
	list.ReliesOn = reliesOn
	return http.StatusOK, list, err
}
