package api

import (
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// The code in rebar*.go implements the remaining routes that Digital Rebar's clients call: object types,
// indexes, actions, the log and the certificate. Object types that Theseus lacks have empty lists.

// absent returns the object types that Digital Rebar has and Theseus lacks.
func absent() []string {
	return []string{"bootenvs", "catalog_items", "contents", "contexts", "endpoints", "files", "interfaces", "isos", "leases", "machines",
		"params", "plugin_providers", "plugins", "pools", "reservations", "roles", "stages", "subnets", "tasks", "templates", "tenants", "version_sets", "workflows"}
}

// Objects returns the types that can be listed.
func (a *RebarRoutes) Objects(http.Header, *http.Request) (int, any, error) {
	all := absent()
	for _, k := range a.Kinds {
		all = append(all, k.Name)
	}
	slices.Sort(all)
	return http.StatusOK, all, nil
}

// AbsentType returns the empty list for a type that Theseus lacks.
func AbsentType(h http.Header, r *http.Request) (int, any, error) {
	if r.PathValue("type") == "prefs" { // in Digital Rebar, prefs is an object of settings, not a list
		return http.StatusOK, rest.Empty{}, nil
	}
	if !slices.Contains(absent(), r.PathValue("type")) {
		return 0, nil, model.Problemf(model.NotFound, "Not Found")
	}
	rest.SetCountOfAll(h, 0, 0)
	return http.StatusOK, rest.TaggedJSON([]byte("[]\n")), nil
}

// Indexes returns the fields that each type can be filtered and sorted by.
func (a *RebarRoutes) Indexes(http.Header, *http.Request) (int, any, error) {
	all := map[string]map[string]rest.Index{}
	for _, name := range absent() {
		all[name] = map[string]rest.Index{}
	}
	for _, k := range a.Kinds {
		all[k.Name] = k.Indexes()
	}
	return http.StatusOK, all, nil
}

// Index returns those fields for one type.
func (a *RebarRoutes) Index(_ http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("type")
	if slices.Contains(absent(), name) {
		return http.StatusOK, rest.Empty{}, nil
	}
	i := slices.IndexFunc(a.Kinds, func(k rest.ListKind) bool { return k.Name == name })
	if i < 0 {
		return 0, nil, model.Problemf(model.NotFound, "Not Found").About("indexes", name)
	}
	return http.StatusOK, a.Kinds[i].Indexes(), nil
}
