package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

const (
	actsDefault = 100  // default page size of the audit trail
	actsLimit   = 1000 // maximum page size
)

// listActs returns the newest audit lines, optionally before an index or of one class.
func (a *API) listActs(_ http.Header, r *http.Request) (int, any, error) {
	limit, err := rest.QueryNumber(r, "limit", actsDefault, 1, actsLimit)
	if err != nil {
		return 0, nil, err
	}
	before, err := rest.QueryNumber(r, "before", 0, 1, math.MaxInt)
	if err != nil {
		return 0, nil, model.Problemf(model.Malformed, "%v: expected the index of an audit entry, from an earlier response", err)
	}
	class, one, err := rest.QueryValue(r, "class")
	if err != nil {
		return 0, nil, err
	}
	if all := model.AuditClasses(); one && !slices.Contains(all, model.AuditClass(class)) {
		return 0, nil, model.Problemf(model.Malformed, "class: the audit trail has no class %q: expected one of %s", class, strings.Trim(fmt.Sprint(all), "[]"))
	}
	var acts []model.Act
	err = a.Store.View(func(v *fsm.View) (err error) {
		if one {
			acts, err = fsm.Past{View: v}.ActsOf(model.AuditClass(class), uint64(before), limit)
		} else {
			acts, err = v.Acts(uint64(before), limit)
		}
		return err
	})
	return http.StatusOK, acts, err
}

// listHistory returns the last runs. With a name or a time, it reaches as far back as the receipts do.
func (a *API) listHistory(_ http.Header, r *http.Request) (int, any, error) {
	name, hasName, err := rest.QueryValue(r, "name")
	if err != nil {
		return 0, nil, err
	}
	since, hasSince, err := rest.QueryValue(r, "since")
	if err != nil {
		return 0, nil, err
	}
	if hasSince {
		start, _, err := timetext.Period(since, time.Now())
		if err != nil {
			return 0, nil, model.Problemf(model.Malformed, "since: %v", err)
		}
		since = model.Stamp(start)
	}
	read := report.History
	if hasName || hasSince {
		read = func(v *fsm.View) ([]view.Past, error) { return report.SearchHistory(v, name, since) }
	}
	all, err := fsm.Read(a.Store, read)
	return http.StatusOK, all, err
}

func (a *API) getHistory(_ http.Header, r *http.Request) (int, any, error) {
	one, err := report.ReadHistoryItem(a.Store, a.operatorCalls, r.PathValue("id"))
	return http.StatusOK, one, err
}

// operatorCalls returns the reasons why patching needs a person.
func (a *API) operatorCalls(now time.Time) ([]model.OperatorCall, error) {
	p, err := a.Hosts.Patching(now)
	return p.Calls, err
}

// historyLines returns the parsed transcript of a past upgrade.
func (a *API) historyLines(_ http.Header, r *http.Request) (int, any, error) {
	all, err := fsm.Find(a.Store, report.HistoryLines, r.PathValue("id"))
	return http.StatusOK, all, err
}

// currentLines returns the parsed transcript of the recorded upgrade.
func (a *API) currentLines(_ http.Header, r *http.Request) (int, any, error) {
	name, err := namedRun(r)
	if err != nil {
		return 0, nil, err
	}
	p, err := ledger.Look(a.Store)
	if err != nil {
		return 0, nil, err
	}
	p, up := p.Targeted(target.With(r.Context(), name))
	if up == nil {
		return 0, nil, report.RefuseAbsent(p)
	}
	if name != "" && !target.Names(name, up) {
		return 0, nil, model.Problemf(model.NotFound, "%s is not on record: the history has the transcripts of ended runs",
			target.Title(name))
	}
	return http.StatusOK, report.Lines(up, slices.Collect(maps.Values(p.Members))), nil
}

func (a *API) getReceipt(_ http.Header, r *http.Request) (int, any, error) {
	one, err := fsm.Find(a.Store, findReceipt, r.PathValue("id"))
	return http.StatusOK, one.Receipt, err
}

func (a *API) getReceiptCA(_ http.Header, r *http.Request) (int, any, error) {
	var ca struct{ Certificate string }
	err := a.Store.View(func(v *fsm.View) error {
		one, err := findReceipt(v, r.PathValue("id"))
		if err != nil {
			return err
		}
		ca.Certificate, err = fsm.Past{View: v}.ReceiptCA(one.Upgrade)
		if errors.Is(err, fsm.ErrNotFound) {
			return model.Problemf(model.NotFound, "no CA is kept with the receipt of %s: use that of `theseus system ha ca --pem`", one.Upgrade)
		}
		return err
	})
	return http.StatusOK, ca, err
}

// findReceipt also finds the receipt of a run that has left the history.
func findReceipt(v *fsm.View, id string) (fsm.ReceiptPut, error) {
	one, err := fsm.Past{View: v}.Receipt(cmp.Or(fsm.Past{View: v}.KeptRun(id), id))
	if !errors.Is(err, fsm.ErrNotFound) {
		return one, err
	}
	of, err := report.HistoryItem(v, id)
	if model.KindOf(err) == model.NotFound {
		return one, model.Problemf(model.NotFound, "the history holds no run %.80q, and no receipt is kept for it: "+
			"give an ID from `theseus run list` or `theseus host history NAME`", id)
	}
	if err != nil {
		return one, err
	}
	one, err = fsm.Past{View: v}.Receipt(of.ID)
	if errors.Is(err, fsm.ErrNotFound) {
		return one, model.Problemf(model.NotFound, "run %s has no receipt: a receipt is created a few seconds after a run ends, "+
			"unless it started before every member could measure its impact; `theseus host retention` says how long it is kept", of.ID)
	}
	return one, err
}
