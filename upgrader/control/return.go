package control

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// This file starts the return of a service to an earlier release. A return runs like an upgrade, from trees that the hosts have kept.

// ReturnRequest asks for a return of the package that its context names.
type ReturnRequest struct {
	Version  string
	Options  []byte // the run options, as for Start
	DataFits bool   // the operator's word, in place of the record
	By       string
}

// Return starts a return, or joins the run that leads to the same version. It returns the ID of that run, or "" if the hosts run
// that version already.
func (s *Service) Return(ctx context.Context, q ReturnRequest) (id string, err error) {
	name, _, _ := strings.Cut(target.Name(ctx), "@")
	if !target.Chosen(ctx) || !target.IsPackage(name) || name == target.Own {
		return "", model.Problemf(model.Malformed, "only a service returns to an earlier release: "+
			"name its package, as in `theseus system upgrade rollback shop --to 1.4.1`, or in the header %s", target.Header)
	}
	o, err := ParseStart(q.Options, time.Now())
	if err != nil {
		return "", err
	}
	if q.DataFits {
		o.Options.Ignore = append(o.Options.Ignore, model.IgnoreData)
	}
	return Racing(func() (string, error) { return s.tryReturn(ctx, name, o, q) })
}

func (s *Service) tryReturn(ctx context.Context, name string, o StartRequest, q ReturnRequest) (id string, err error) {
	p, err := s.Look()
	if err != nil {
		return "", err
	}
	open := openUpgrade(p, name)
	isLive := open != nil && !service.Replaceable(open, p.Members, p.ServiceData)
	if isLive && cameFrom(open, q.Version, o) {
		err := s.rollBackInstead(ctx, open, q)
		if err != nil && s.hasCompleted(open) { // its soak has ended meanwhile, so the return is a run of its own
			err = fsm.ErrConflict
		}
		return open.ID, err
	}
	if isLive && !open.Archive.Return && service.HasVersion(open.Archive, q.Version) {
		return "", model.Problemf(model.Conflict, "%s is not completed, so that is no earlier release: `%s` returns to %s",
			kind.Of(open).Name(open.Archive), kind.Command(open, "rollback"), open.From)
	}
	isRepeated := open != nil && open.Archive.Return && service.HasVersion(open.Archive, q.Version) && sameHosts(open, o)
	if isRepeated && open.Status() != "failed" && open.Rollback == "" && open.Phase != model.PhaseReverting {
		return open.ID, nil
	}
	to, err := s.findRelease(p, name, q.Version)
	if err != nil {
		return "", err
	}
	instances := returning(p, to, o)
	if slices.ContainsFunc(instances, func(in model.Instance) bool { return !in.Healthy }) {
		o.Options.Ignore = append(slices.Clone(o.Options.Ignore), model.IgnoreUnhealthy) // which may be why the operator goes back
	}
	if isRepeated && isLive {
		return open.ID, s.repeatReturn(ctx, p, open, o, q.By)
	}
	isElsewhere := func(in model.Instance) bool { return in.Image != to.Build(in.Service).Image }
	if len(instances) > 0 && !slices.ContainsFunc(instances, isElsewhere) && !InProgress(open) {
		return "", nil
	}
	if err := checkRunning(s.Records, p, target.Name(ctx), instances); err != nil {
		return "", err
	}
	d, err := CheckDraft(ctx, s.Checker, p, to, o, q.By)
	if err == nil {
		err = preflight.Refuse(d.Findings)
	}
	if err != nil {
		return "", err
	}
	return d.Upgrade.ID, s.Propose(ctx, fsm.OpServiceReturn, d.Return())
}

// Return returns the command that starts the draft of a return.
func (d Draft) Return() fsm.ServiceRestart {
	up := d.Upgrade
	up.From = service.FirstVersion(up.Archive, up.Members)
	note := FirstNote(d.Picture, up, up.Options, up.By) + AcceptedFindings(up.By, d.Findings)
	return fsm.ServiceRestart{Upgrade: *up, Beside: d.Beside, Note: note}
}

// openUpgrade returns the upgrade of a package that has begun and is not completed, or nil.
func openUpgrade(p ledger.Picture, name string) *model.Upgrade {
	for _, up := range p.Runs {
		if target.PackageOf(up.Archive) == name && up.Runs > 0 && !up.Completed {
			return up
		}
	}
	return nil
}

// cameFrom reports whether the rollback of an open upgrade does what a return asks for. A rollback leaves no host out.
func cameFrom(up *model.Upgrade, version string, o StartRequest) bool {
	version = strings.TrimPrefix(version, "v")
	differs := func(row model.Progress) bool {
		return strings.TrimPrefix(row.From, "v") != version && model.VersionLabel(row.From, row.FromDeb) != version
	}
	return sameHosts(up, o) && len(o.Exclude) == 0 && !slices.ContainsFunc(up.Members, differs)
}

func sameHosts(up *model.Upgrade, o StartRequest) bool {
	return up.Options.More[model.OptionOn] == o.Options.More[model.OptionOn]
}

// rollBackInstead rolls an open upgrade back, unless that would change more than code.
func (s *Service) rollBackInstead(ctx context.Context, up *model.Upgrade, q ReturnRequest) error {
	if err := target.CheckVersion(target.Name(ctx), up.Archive); err != nil {
		return err
	}
	if up.Outage.BarsRollback() {
		return model.Problemf(model.Conflict, "%s has an outage, and --to changes only code: `%s` also takes the data back",
			kind.Of(up).Name(up.Archive), kind.Command(up, "rollback"))
	}
	return s.Rollback(target.With(ctx, "sha256:"+up.Archive.Digest), q.By)
}

// hasCompleted reports whether an upgrade that was open is known to be over.
func (s *Service) hasCompleted(up *model.Upgrade) bool {
	p, err := s.Look()
	return err == nil && openUpgrade(p, up.Archive.Service) == nil
}

// repeatReturn starts a failed return again.
func (s *Service) repeatReturn(ctx context.Context, p ledger.Picture, up *model.Upgrade, o StartRequest, by string) error {
	o.Options.Force = p.Cluster.FailedBefore(up.Archive) != ""
	options, found, err := s.Checker.Obstacles(ctx, p, up, o, Quickly)
	if err == nil {
		err = preflight.Refuse(found)
	}
	if err != nil {
		return err
	}
	return s.start(ctx, p, up, options, by, found)
}

// findRelease returns the archive of a return. A release that only the history knows is from before the record.
func (s *Service) findRelease(p ledger.Picture, name, version string) (model.Archive, error) {
	releases, err := fsm.Find(s.Records, (*fsm.View).ServiceReleases, name)
	if err != nil {
		return model.Archive{}, err
	}
	for _, r := range releases {
		if r.Archive.Service == name && service.HasVersion(r.Archive, version) {
			return r.Archive, nil
		}
	}
	past, err := fsm.Read(s.Records, (*fsm.View).History)
	if err != nil {
		return model.Archive{}, err
	}
	for _, up := range past {
		if up.Completed && target.PackageOf(up.Archive) == name && service.HasVersion(up.Archive, version) {
			return service.ReturnTo(up.Archive), nil
		}
	}
	if len(releases) > 0 && releases[0].Archive.Service != name {
		return model.Archive{}, model.Problemf(model.NotFound, "%s is a part of the package %s: give that name",
			name, releases[0].Archive.Service)
	}
	if len(releases) == 0 && !slices.Contains(adoptedServices(p), name) {
		return model.Archive{}, model.Problemf(model.NotFound, "no host has adopted %q: see `theseus service list`", name)
	}
	return model.Archive{}, model.Problemf(model.NotFound, "no completed release %.64q of %s is on record: %s", version, name,
		cmp.Or(returnHint(p, releases), "there is none to return to"))
}

// returnHint names the versions that a package can return to, or returns "" if there is none.
func returnHint(p ledger.Picture, releases []model.ServiceRelease) string {
	versions := service.Returnable(service.EarlierReleases(releases, p.Members))
	if len(versions) == 0 {
		return ""
	}
	command := kind.PackageCommand(releases[0].Archive.Service, "rollback")
	return "`" + command + " --to VERSION` returns to " + strings.Join(versions, ", ")
}

// withReturns adds the versions that its package can return to to a refusal of an upgrade's rollback.
func (s *Service) withReturns(p ledger.Picture, up *model.Upgrade, refusal error) error {
	problem, is := errors.AsType[*model.Problem](refusal)
	if !is || !up.Completed || !kind.Ships(up.Archive) {
		return refusal
	}
	releases, err := fsm.Find(s.Records, (*fsm.View).ServiceReleases, up.Archive.Service)
	if err != nil {
		return err
	}
	if hint := returnHint(p, releases); hint != "" {
		problem.Messages = append(problem.Messages, hint)
	}
	return problem
}

// returning returns the instances that a return with these options has rows for.
func returning(p ledger.Picture, to model.Archive, o StartRequest) (all []model.Instance) {
	up := &model.Upgrade{Archive: to}
	options, _ := o.resolve(p, up) // the draft reports the findings
	for _, row := range RowsFor(p, up, options) {
		all = append(all, *p.Members[row.ID].Instance(row.Service))
	}
	return all
}

// checkRunning refuses a name with a version that no instance runs. A later release has then taken the place of the caller's.
func checkRunning(records ledger.Records, p ledger.Picture, name string, instances []model.Instance) error {
	pkg, version, hasVersion := strings.Cut(name, "@")
	if !hasVersion {
		return nil
	}
	releases, err := fsm.Find(records, (*fsm.View).ServiceReleases, pkg)
	if err != nil {
		return err
	}
	var known []model.Archive // the services of a package may have other versions than it has
	for _, r := range releases {
		known = append(known, r.Archive)
	}
	for _, up := range p.Runs {
		known = append(known, up.Archive)
	}
	runs := func(in model.Instance) bool {
		isFromIt := func(a model.Archive) bool {
			b := a.Build(in.Service)
			return b != nil && b.Image == in.Image && service.HasVersion(a, version)
		}
		return strings.TrimPrefix(in.Version, "v") == strings.TrimPrefix(version, "v") || slices.ContainsFunc(known, isFromIt)
	}
	if slices.ContainsFunc(instances, runs) {
		return nil
	}
	return model.Problemf(model.Conflict, "the request is for %s, which no host runs: nothing was changed; see `%s`",
		name, kind.PackageCommand(pkg, "status"))
}

// ReturnFindings returns the findings about the data for a start of a return, and none for any other run. up may be nil.
func ReturnFindings(records ledger.Records, p ledger.Picture, run *model.Upgrade, o model.Options) ([]model.Finding, error) {
	if run == nil || !run.Archive.Return || InProgress(run) {
		return nil, nil
	}
	refuse := func(what, remedy string) ([]model.Finding, error) {
		return []model.Finding{preflight.Hard(preflight.Migrations, what, remedy)}, nil
	}
	up := *run
	up.Members = RowsFor(p, run, o)
	name := up.Archive.Service
	for _, a := range p.ServiceData.Attempts {
		if a.Package == name || up.Archive.Build(a.Service) != nil {
			return refuse("the migration "+a.Name+" is at work on "+a.Host, "wait for its end, or end it with `theseus jobs cancel "+a.Job+"`")
		}
	}
	p.Runs = lists.Without(p.Runs, func(old *model.Upgrade) bool { return old.Completed }) // its outage is over, whatever its health
	isUnfinished := func(left model.Outage) bool { return left.Package == name && outage.Unfinished(&left, p.Members) }
	if outage.WithHolds(&up, p.Members, nil) != nil || slices.ContainsFunc(p.Outages(), isUnfinished) {
		return refuse("an outage of "+name+" is unfinished", "`theseus status` shows its next step")
	}
	releases, err := fsm.Find(records, (*fsm.View).ServiceReleases, name)
	if err != nil {
		return nil, err
	}
	misfit := service.FirstMisfit(&up, releases, p.Members)
	switch {
	case misfit == "":
		return nil, nil
	case slices.Contains(o.Ignore, model.IgnoreData):
		return []model.Finding{{Name: model.IgnoreData, Severity: model.Soft, Ignored: true, What: misfit}}, nil
	}
	command := kind.PackageCommand(name, "rollback") + " --to " + up.Archive.Label() + " --ignore data"
	return refuse(misfit, "restore the data, or check that it fits, and then run `"+command+"`")
}
