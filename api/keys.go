package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// Keys gives access to the signing keys that this member trusts.
type Keys interface {
	Trusted() (model.TrustedKeys, error)
	// Next checks that l continues the chain, and returns the number of lists on record.
	Next(l model.KeyList) (have int, err error)
	// Describe returns the details and signers of a package on record.
	Describe(ctx context.Context, a model.Archive) (model.Package, error)
}

// keyRoutes serves the trusted keys and the staged package.
type keyRoutes struct {
	keys    Keys
	access  *access.Control
	records records
}

// staged describes the package of the recorded upgrade.
func (a *keyRoutes) staged(_ http.Header, r *http.Request) (int, any, error) {
	p, err := ledger.Look(a.records)
	if err != nil {
		return 0, nil, err
	}
	if p.Upgrade == nil {
		return 0, nil, report.RefuseAbsent(p)
	}
	pkg, err := a.keys.Describe(r.Context(), p.Upgrade.Archive)
	return http.StatusOK, pkg, err
}

func (a *keyRoutes) get(http.Header, *http.Request) (int, any, error) {
	t, err := a.keys.Trusted()
	return http.StatusOK, t, err
}

// put installs a key list that was signed offline. An admin can submit a list, but not create one.
func (a *keyRoutes) put(_ http.Header, r *http.Request) (int, any, error) {
	var l model.KeyList
	if err := rest.ReadStrict(r, &l); err != nil {
		return 0, nil, err
	}
	if err := a.access.Opened(fsm.OpKeysPut); err != nil {
		return 0, nil, err
	}
	have, err := a.keys.Next(l)
	if err == nil {
		err = a.access.Write(r, fsm.OpKeysPut, fsm.KeysPut{List: l, Have: have})
	}
	if errors.Is(err, fsm.ErrConflict) {
		err = model.Problemf(model.Conflict, "another list of trusted keys was installed at the same time: review that list first")
	}
	if err != nil {
		return 0, nil, err
	}
	return a.get(nil, r)
}
