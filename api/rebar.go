package api

import (
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// presentTypes returns the object types that Theseus shares with Digital Rebar.
func presentTypes() []rest.ListKind {
	return []rest.ListKind{kindOfJobs(), kindOfProfiles(), kindOfUsers()}
}

// absentTypes returns the object types that Digital Rebar has and Theseus lacks.
func absentTypes() []string {
	return []string{"bootenvs", "catalog_items", "contents", "contexts", "endpoints", "files", "interfaces", "isos", "leases", "machines",
		"params", "plugin_providers", "plugins", "pools", "reservations", "roles", "stages", "subnets", "tasks", "templates", "tenants", "version_sets", "workflows"}
}

// listObjects returns the types that can be listed.
func listObjects(http.Header, *http.Request) (int, any, error) {
	all := absentTypes()
	for _, k := range presentTypes() {
		all = append(all, k.Name)
	}
	slices.Sort(all)
	return http.StatusOK, all, nil
}

// listAbsent returns the empty list for a type that Theseus lacks.
func listAbsent(h http.Header, r *http.Request) (int, any, error) {
	if r.PathValue("type") == "prefs" { // in Digital Rebar, prefs is an object of settings, not a list
		return http.StatusOK, rest.Empty{}, nil
	}
	if !slices.Contains(absentTypes(), r.PathValue("type")) {
		return 0, nil, model.Problemf(model.NotFound, "Not Found")
	}
	rest.SetCountOfAll(h, 0, 0)
	return http.StatusOK, rest.TaggedJSON([]byte("[]\n")), nil
}

// listIndexes returns the fields that each type can be filtered and sorted by.
func listIndexes(http.Header, *http.Request) (int, any, error) {
	all := map[string]map[string]rest.Index{}
	for _, name := range absentTypes() {
		all[name] = map[string]rest.Index{}
	}
	for _, k := range presentTypes() {
		all[k.Name] = k.Indexes()
	}
	return http.StatusOK, all, nil
}

// getIndex returns those fields for one type.
func getIndex(_ http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("type")
	if slices.Contains(absentTypes(), name) {
		return http.StatusOK, rest.Empty{}, nil
	}
	kinds := presentTypes()
	i := slices.IndexFunc(kinds, func(k rest.ListKind) bool { return k.Name == name })
	if i < 0 {
		return 0, nil, model.Problemf(model.NotFound, "Not Found").About("indexes", name)
	}
	return http.StatusOK, kinds[i].Indexes(), nil
}
