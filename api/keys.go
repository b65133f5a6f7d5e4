package api

import (
	"errors"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// stagedPackage describes the package of the recorded upgrade.
func (a *API) stagedPackage(_ http.Header, r *http.Request) (int, any, error) {
	p, err := ledger.Look(a.Store)
	if err != nil {
		return 0, nil, err
	}
	p, up, err := p.Target(r.Context())
	if err != nil {
		return 0, nil, err
	}
	if up == nil {
		return 0, nil, report.RefuseAbsent(p)
	}
	pkg, err := a.Keys.Describe(r.Context(), up.Archive)
	return http.StatusOK, pkg, err
}

func (a *API) getKeys(http.Header, *http.Request) (int, any, error) {
	t, err := a.Keys.Trusted()
	return http.StatusOK, t, err
}

// putKeys installs a key list that was signed offline. An admin can submit a list, but not create one.
func (a *API) putKeys(_ http.Header, r *http.Request) (int, any, error) {
	var l model.KeyList
	if err := rest.ReadStrict(r, &l); err != nil {
		return 0, nil, err
	}
	have, err := a.Keys.Next(l)
	if err == nil {
		err = a.access.Write(r, fsm.OpKeysPut, fsm.KeysPut{List: l, Have: have})
	}
	if errors.Is(err, fsm.ErrConflict) {
		err = model.Problemf(model.Conflict, "another list of trusted keys was installed at the same time: review that list first")
	}
	if err != nil {
		return 0, nil, err
	}
	return a.getKeys(nil, r)
}
