package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
)

var reportFormats = map[string]struct {
	kind  string
	write func(io.Writer, model.HostReport) error
}{
	"json": {"application/json", func(w io.Writer, r model.HostReport) error { return json.NewEncoder(w).Encode(r) }},
	"csv":  {"text/csv; charset=utf-8", hostreport.CSV},
	"html": {"text/html; charset=utf-8", hostreport.HTML},
}

func (a *API) hostReport(h http.Header, r *http.Request) (_ int, _ any, err error) {
	given := map[string]string{}
	for _, name := range []string{"since", "until", "on", "cve", "format"} {
		if given[name], err = optionalText(r, name); err != nil {
			return 0, nil, err
		}
	}
	name := cmp.Or(given["format"], "json")
	format, known := reportFormats[name]
	if !known {
		return 0, nil, model.Problemf(model.Malformed, "query parameter format: %.20q is none of json, csv and html", name)
	}
	report, err := a.Hosts.Report(r.Context(), hostreport.Query{Since: given["since"], Until: given["until"], On: given["on"], CVE: given["cve"]})
	if err != nil {
		return 0, nil, err
	}
	var file bytes.Buffer
	if err := format.write(&file, report); err != nil {
		return 0, nil, err
	}
	h.Set("Content-Disposition", `attachment; filename="patch-report.`+name+`"`)
	return http.StatusOK, rest.Download{Kind: format.kind, Size: int64(file.Len()), Body: io.NopCloser(&file)}, nil
}

func (a *API) getRetention(http.Header, *http.Request) (int, any, error) {
	status, err := a.Hosts.Retention()
	return http.StatusOK, status, err
}

func (a *API) setRetention(h http.Header, r *http.Request) (int, any, error) {
	var retention model.Retention
	if err := rest.ReadStrict(r, &retention); err != nil {
		return 0, nil, err
	}
	if retention == (model.Retention{}) {
		return 0, nil, model.Problemf(model.Malformed, "the body sets nothing: give days, mib or both")
	}
	if err := a.Hosts.SetRetention(r.Context(), retention); err != nil {
		return 0, nil, err
	}
	return a.getRetention(h, r)
}
