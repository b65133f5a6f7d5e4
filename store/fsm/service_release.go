package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// From WayBackLevel on, the last releases of each package of services are on record, with what has happened to the data of each
// cluster since they ran there. A backup leaves this out: in the cluster that it is restored into, the record would have a gap.

const releasesPrefix = "releases/" // followed by the name of the package

// releasesKept is the length of one package's list: the release in use, and ten before it.
const releasesKept = 11

// ServiceReleases returns the releases that have a name, or a service of that name. Those of one package are newest first.
func (v *View) ServiceReleases(name string) (all []model.ServiceRelease, err error) {
	prefix, quoted := []byte(releasesPrefix), []byte(`"`+name+`"`)
	c := v.tx.Bucket(bucketRecords).Cursor()
	for key, raw := c.Seek(prefix); bytes.HasPrefix(key, prefix); key, raw = c.Next() {
		if !bytes.Contains(raw, quoted) { // saves the decoding of other packages
			continue
		}
		var releases []model.ServiceRelease
		if err := decodeRecord(bucketRecords, key, raw, &releases); err != nil {
			return nil, err
		}
		for _, r := range releases {
			if r.Archive.Service == name || r.Archive.Build(name) != nil {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

func changeReleases(e entry, pkg string, change func([]model.ServiceRelease) []model.ServiceRelease) error {
	key := []byte(releasesPrefix + pkg)
	all, _, err := get[[]model.ServiceRelease](e.tx, bucketRecords, key)
	if err != nil {
		return err
	}
	all = change(all)
	return putList(e, key, all[:min(len(all), releasesKept)])
}

// dataOf returns the entry of a release for the cluster of an instance, or nil.
func dataOf(r *model.ServiceRelease, in model.Instance) *model.ReleaseData {
	for i, d := range r.Data {
		if d.Service == in.Service && d.Cluster == in.Cluster {
			return &r.Data[i]
		}
	}
	return nil
}

// markFit records that a release runs on the present data of an instance.
func markFit(r *model.ServiceRelease, in model.Instance) {
	fit := model.ReleaseData{Service: in.Service, Cluster: in.Cluster}
	if d := dataOf(r, in); d != nil {
		*d = fit
	} else {
		r.Data = append(r.Data, fit)
	}
}

// releaseInstances returns the instances in the rows of an upgrade of services. It returns none if no releases are on record
// at this protocol level.
func releaseInstances(e entry, u *model.Upgrade) (all []model.Instance, members map[string]model.Member, err error) {
	if b, err := behaviourIn(e.tx); err != nil || !b.separatesServices || !kind.Ships(u.Archive) {
		return nil, nil, err
	}
	estate, err := NewView(e.tx).Brief().estate()
	for _, row := range u.Members {
		if in := estate.Members[row.ID].Instance(row.Service); in != nil && !in.Registered && u.Archive.Build(row.Service) != nil {
			all = append(all, *in)
		}
	}
	return all, estate.Members, err
}

// noteOrigin is called at the first start of a run. It records what its hosts run until then, and which release follows that.
func noteOrigin(e entry, u *model.Upgrade) error {
	instances, members, err := releaseInstances(e, u)
	if err != nil || len(instances) == 0 || u.Outage != nil {
		return err
	}
	var next []string
	for _, b := range u.Archive.Services {
		next = append(next, b.Image)
	}
	if err := noteForeign(e, instances); err != nil {
		return err
	}
	origin := originOf(u.Archive, instances, members)
	return changeReleases(e, u.Archive.Service, func(all []model.ServiceRelease) []model.ServiceRelease {
		if !slices.ContainsFunc(all, func(r model.ServiceRelease) bool { return service.HasVersion(r.Archive, origin.Label()) }) {
			all = slices.Insert(all, 0, model.ServiceRelease{Archive: origin})
		}
		for _, in := range instances {
			for i := range all {
				r := &all[i]
				if b := r.Archive.Build(in.Service); b == nil || b.Image != in.Image {
					continue
				}
				if runsAlone(in, members) {
					markFit(r, in)
				}
				if d := dataOf(r, in); d != nil && d.Next == nil {
					d.Next = next
				}
			}
		}
		return all
	})
}

// noteForeign records each version that has come by hand as a change of its cluster's data.
func noteForeign(e entry, instances []model.Instance) error {
	judged := map[[3]string]bool{} // most instances are alike
	for _, in := range instances {
		key := [3]string{in.Service, in.Cluster, in.Image}
		if judged[key] {
			continue
		}
		judged[key] = true
		releases, err := NewView(e.tx).ServiceReleases(in.Service)
		if err == nil && service.IsForeign(releases, in) {
			err = noteChange(e, in.Service, service.ForeignText(in), "", func(_ model.Archive, d model.ReleaseData) bool {
				return d.Service == in.Service && in.InCluster(d.Cluster)
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runsAlone reports whether the whole cluster of an instance has its tree in use, and is healthy somewhere. Only that shows
// that the tree fits the data.
func runsAlone(in model.Instance, members map[string]model.Member) (healthy bool) {
	for _, m := range members {
		peer := m.Instance(in.Service)
		if peer == nil || !peer.InCluster(in.Cluster) {
			continue
		}
		if peer.Image != in.Image {
			return false
		}
		healthy = healthy || peer.Healthy
	}
	return healthy
}

// originOf describes what each of a package's services runs, such as the files of its adoption. It prefers the first of the
// given instances.
func originOf(a model.Archive, instances []model.Instance, members map[string]model.Member) model.Archive {
	instances = slices.Clone(instances)
	for _, id := range slices.Sorted(maps.Keys(members)) {
		instances = append(instances, members[id].Services...)
	}
	origin := model.Archive{Service: a.Service}
	for _, b := range a.Services {
		i := slices.IndexFunc(instances, func(in model.Instance) bool { return in.Service == b.Name && !in.Registered })
		if i < 0 {
			continue
		}
		in := instances[i]
		origin.Services = append(origin.Services, model.ServiceBuild{Name: in.Service, Version: in.Version, DebVersion: in.DebVersion,
			Image: in.Image, Timeout: in.Timeout, MaxUnavailable: in.MaxUnavailable, Commands: in.Commands})
		if origin.Version == "" || in.Service == a.Service {
			origin.Version = in.Version
		}
	}
	if a.Rules != nil { // it relies on the same services, in versions that are not known
		origin.Rules = &model.Rules{Companions: map[string]string{}}
		for name := range a.Rules.Companions {
			origin.Rules.Companions[name] = ""
		}
	}
	return service.ReturnTo(origin)
}

// noteRelease records the release of an upgrade that is completed.
func noteRelease(e entry, u *model.Upgrade) error {
	instances, _, err := releaseInstances(e, u)
	if err != nil || len(instances) == 0 {
		return err
	}
	for _, b := range u.Archive.Services {
		rule := service.RollbackRule(u, b.Name)
		if rule == model.RollbackAlways {
			continue
		}
		change := fmt.Sprintf("the step to %s %s had the rollback rule %s", b.Name, b.Version, rule)
		if err := noteIrreversible(e, u, change); err != nil {
			return err
		}
	}
	return changeReleases(e, u.Archive.Service, func(all []model.ServiceRelease) []model.ServiceRelease {
		r := model.ServiceRelease{Archive: service.ReturnTo(u.Archive)}
		if i := slices.IndexFunc(all, func(old model.ServiceRelease) bool { return service.SameRelease(old.Archive, u.Archive) }); i >= 0 {
			r.Data = all[i].Data
			all = slices.Delete(all, i, i+1)
		}
		for _, in := range instances {
			if in.Image == u.Archive.Build(in.Service).Image { // a whole cluster may have been left out
				markFit(&r, in)
			}
		}
		return slices.Insert(all, 0, r)
	})
}
