package fsm

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// This file holds every difference between protocol levels, apart from the level at which
// a command opens (op.from).
//
// The old release runs an upgrade and compares digests of the records. So while a cluster
// is at an older level, Apply must write exactly the bytes of that level's release, and the
// leader must refuse fields that the release cannot decode.

// FirstLevel is the lowest protocol level that this build reads.
const FirstLevel = 3

// Released returns an error for a protocol level that no release has written.
func Released(level int) error {
	if level >= FirstLevel {
		return nil
	}
	return model.Problemf(model.Refused, "the data is at protocol level %d, from a development build older than the first release (level %d): keep it, run it with that build, complete an upgrade to a release of level %[2]d, and try again", level, FirstLevel)
}

// behaviour selects what Apply does where levels differ. The zero value is level 3.
type behaviour struct {
	// From level 4.
	stageNeedsCompletion bool // a finished upgrade blocks the next staging until it is completed
	checksCompletion     bool // completion checks versions as well as images, and clears failed builds
	failedByImage        bool // a failed build is recorded by its image, not by its package
	recordsRequester     bool // a rollback records who asked for it
	updatesHistory       bool // a finished upgrade's history entry is updated when members catch up late

	// From level 5.
	historyPerRun  bool // each run has its own start time and history entry
	stampsWaits    bool // a wait records when it was last updated
	keepsRate      bool // a migration job keeps its recent checkpoints
	transcribesJob bool // changing a migration's speed adds a line to the upgrade's transcript

	// From level 6.
	chainsAudit    bool // audit lines form hash chains
	splitsProfiles bool // the params of a large profile are separate records
	restoresAnyKey bool // a restore takes keys of the full length, and renumbers the history

	// From level 7.
	typedLines bool // each line of a transcript has an event

	// From level 8.
	typedState bool // records have ScheduleState, PausedAt, HoldAfter and LogKinds

	// From level 9.
	retriesPatches bool // the schedule may replace a patch that has failed before any turn
	estate         bool // see EstateLevel

	// From level 10.
	joinsClusters   bool // see IdentityLevel
	keepsSetUp      bool // labels outlast their member, and backups hold the settings
	haltsOnRemoval  bool // a run halts if a member is removed in its turn
	keepsPatched    bool // a completed patch or reboot keeps the row of a removed member
	limitsObserving bool // each member has a quota for host.observe
	blames          bool // a failed turn, a failed bake and an undo withhold versions
	splitsStagedRun bool // see stagedParts
	catchesUpBeside bool // see CatchesUpBeside

	// From level 11.
	marksBlamed    bool // see model.Withheld.Blamed
	provesVersions bool // the hosts' records hold the time of a bake, and the proven versions
	explainsFound  bool // a change that is found in a maintenance gets its owner and reason
}

func behaviourAt(level int) behaviour {
	four, five, six := level >= 4, level >= 5, level >= 6
	return behaviour{
		stageNeedsCompletion: four, checksCompletion: four, failedByImage: four, recordsRequester: four, updatesHistory: four,
		historyPerRun: five, stampsWaits: five, keepsRate: five, transcribesJob: five,
		chainsAudit: six, splitsProfiles: six, restoresAnyKey: six,
		typedLines:      level >= 7,
		typedState:      level >= typedStateLevel,
		retriesPatches:  level >= WholeHostLevel,
		estate:          level >= EstateLevel,
		joinsClusters:   level >= IdentityLevel,
		keepsSetUp:      level >= IdentityLevel,
		keepsPatched:    level >= IdentityLevel,
		haltsOnRemoval:  level >= IdentityLevel,
		limitsObserving: level >= IdentityLevel,
		blames:          level >= IdentityLevel,
		splitsStagedRun: level >= IdentityLevel,
		catchesUpBeside: level >= IdentityLevel,
		marksBlamed:     level >= ServingLevel,
		provesVersions:  level >= ServingLevel,
		explainsFound:   level >= ServingLevel,
	}
}

// IdentityLevel is the protocol level of release 1.5. From it on, a group follows its cluster's ID across service names.
const IdentityLevel = 10

// ServingLevel is the protocol level of release 1.6.
const ServingLevel = 11

// DataLevel is the protocol level of release 1.7.
const DataLevel = 12

// CatchesUpBeside reports whether a late member may catch up while keyed runs are open. Leases keep their turns apart.
func CatchesUpBeside(cluster model.Cluster) bool { return behaviourAt(cluster.Level).catchesUpBeside }

const typedStateLevel = 8

// TypedState reports whether a cluster's records may hold certain state in typed fields. At earlier levels,
// package legacy parses that state from text.
func TypedState(cluster model.Cluster) bool { return cluster.Level >= typedStateLevel }

// gateTyped returns an error if one of the fields that TypedState allows is set in a cluster at an earlier
// level.
func gateTyped(set bool, field string, cluster model.Cluster) error {
	if !set {
		return nil
	}
	return op{level: typedStateLevel}.gate("the field "+field, cluster)
}

// gateEstate is like gateTyped for the fields of EstateLevel.
func gateEstate(set bool, field string, cluster model.Cluster) error {
	if !set {
		return nil
	}
	return op{level: EstateLevel}.gate("the field "+field, cluster)
}

func (c PatchAttempt) gate(cluster model.Cluster) error {
	if err := gateWaits(c.Attempt.Wait != nil || c.Attempt.Missed != "", "wait or missed", cluster); err != nil {
		return err
	}
	if c.Ready {
		return op{level: IdentityLevel}.gate("the field ready", cluster)
	}
	return gateEstate(c.Schedule != "", "schedule", cluster)
}

func (c RunBake) gate(cluster model.Cluster) error {
	if err := gateWaits(explainsBakes(c.Blame), "explains", cluster); err != nil {
		return err
	}
	if c.Bake.Earlier != 0 || len(c.Bake.MoreWaits) > 0 {
		return op{level: ServingLevel}.gate("the field earlier", cluster)
	}
	added := c.Watch || c.Blame != nil || c.Proven != nil || c.Untried != nil || c.Bake.Wait != nil || c.Bake.Crashes != nil
	if !added {
		return nil
	}
	return op{level: IdentityLevel}.gate("a bake's wait, blame or proven versions", cluster)
}

func (c ReceiptPut) gate(cluster model.Cluster) error {
	return gateEstate(c.Packed != "" || c.Idle, "packed or idle", cluster)
}

func (c ServicePrepare) gate(cluster model.Cluster) error {
	return gateEstate(c.To.Cluster != "", "cluster", cluster)
}

// behaviourIn returns the behaviour at the level on record.
func behaviourIn(tx *bolt.Tx) (behaviour, error) {
	r, err := NewView(tx).Recorded("")
	return behaviourAt(r.Level), err
}

// Some level 3 commands gained optional fields later. These methods refuse those fields at earlier levels.

func (c UpgradeStart) gate(cluster model.Cluster) error {
	return cmp.Or(gateOptions(c.Options, cluster), gateFields(nil, c.Members, cluster))
}

func (c ScheduleDue) gate(cluster model.Cluster) error {
	return cmp.Or(gateOptions(c.Schedule.Options, cluster), gateFields(nil, c.Members, cluster))
}

func (c UpgradeSchedule) gate(cluster model.Cluster) error {
	for _, s := range []*model.Schedule{c.Before, c.Schedule} {
		if s == nil {
			continue
		}
		if err := gateOptions(s.Options, cluster); err != nil {
			return err
		}
	}
	return gateTyped(c.Dropped, "dropped", cluster)
}

func (c UpgradeEvent) gate(cluster model.Cluster) error {
	return gateTyped(c.Refusal != "", "refusal", cluster)
}

func (c UpgradeWait) gate(cluster model.Cluster) error {
	return gateTyped(c.Wait.Unanswered, "unanswered", cluster)
}

func (c UpgradeChecked) gate(cluster model.Cluster) error {
	return gateTyped(c.Ranks != nil, "ranks", cluster)
}

func (c JobPace) gate(cluster model.Cluster) error { return gateTyped(c.Stalled, "stalled", cluster) }

func (c TurnStep) gate(cluster model.Cluster) error {
	if err := gateWaits(c.ProbationAt != 0, "probation-at", cluster); err != nil {
		return err
	}
	return gateTyped(c.LeftUnhealthy, "left-unhealthy", cluster)
}

func (c JobMake) gate(cluster model.Cluster) error {
	return gateTyped(c.IgnoreQuorum, "ignore-quorum", cluster)
}

// optionLevels holds the protocol level of each option in Options.More.
func optionLevels() map[string]int {
	return map[string]int{
		model.OptionHealthWait: 7, model.OptionMaxUnavailable: 7,
		model.OptionOn: EstateLevel, model.OptionParallel: EstateLevel, model.OptionApart: EstateLevel,
		model.OptionFirst: EstateLevel, model.OptionBake: EstateLevel, model.OptionRequireApproval: ServingLevel,
	}
}

// GateOption returns an error unless a cluster's protocol level allows an option of Options.More.
func GateOption(name string, cluster model.Cluster) error {
	level, known := optionLevels()[name]
	if !known {
		return fmt.Errorf("run option %q: not known to this version", name)
	}
	return op{level: level}.gate("run option "+name, cluster)
}

func gateOptions(o model.Options, cluster model.Cluster) error {
	for name := range o.More {
		if err := GateOption(name, cluster); err != nil {
			return err
		}
	}
	switch {
	case o.Alerts != nil:
		return gateWaits(true, "alerts", cluster)
	case o.On != nil || o.First != nil:
		return gateEstate(true, "on or first", cluster)
	case o.Stall != 0:
		return op{level: 5}.gate("run option stall", cluster)
	case o.Soak != 0:
		return op{level: 4}.gate("run option soak", cluster)
	}
	return nil
}

func (c ServiceRestart) gate(cluster model.Cluster) error {
	if err := gateEstate(c.Beside != nil, "beside", cluster); err != nil {
		return err
	}
	return cmp.Or(gateKind(c.Upgrade.Archive, cluster), gateOptions(c.Upgrade.Options, cluster), gateFields(c.Upgrade.Archive.Services, c.Upgrade.Members, cluster))
}

func (c HostsStart) gate(cluster model.Cluster) error {
	if err := gateWaits(c.Missed != "" || c.Withhold != nil, "missed or withhold", cluster); err != nil {
		return err
	}
	if err := gateEstate(c.Beside != nil || c.Schedule != "", "beside or schedule", cluster); err != nil {
		return err
	}
	if c.Suspects != nil && cluster.Level < IdentityLevel {
		return op{level: IdentityLevel}.gate("the field suspects", cluster)
	}
	u := c.Upgrade
	return cmp.Or(gateKind(u.Archive, cluster), gateOptions(u.Options, cluster), gateFields(nil, u.Members, cluster))
}

// WholeHostLevel is the protocol level from which a patch covers a host's other units, and the patch schedule has options.
const WholeHostLevel = 9

func (c PatchSchedule) gate(cluster model.Cluster) error {
	if c.Schedule == nil || !c.Schedule.HasOptions() {
		return gateEstate(c.Remove != "", "remove", cluster)
	}
	if o := c.Schedule.Options; o != nil && o.RequireApproval {
		return GateOption(model.OptionRequireApproval, cluster)
	}
	return op{level: WholeHostLevel}.gate("an option of the patch schedule", cluster)
}

func (c MaintenanceStep) gate(cluster model.Cluster) error {
	if !c.Serving {
		return nil
	}
	return op{level: WholeHostLevel}.gate("the field serving", cluster)
}

func (c MaintenanceEnter) gate(cluster model.Cluster) error {
	if err := gateEstate(c.Beside != nil || c.Maintenance.Beside || !reflect.DeepEqual(c.Seen, lease.Seen{}), "beside or seen", cluster); err != nil {
		return err
	}
	return MaintenanceStep{Serving: c.Maintenance.Serving}.gate(cluster)
}

// HostWorkAt returns a copy of w without the fields that a protocol level lacks.
func HostWorkAt(level int, w model.HostWork) model.HostWork {
	if level < ServingLevel {
		w.Wait, w.Earlier = nil, nil
		w.Unserved, w.NotAdmitted = nil, nil
		w.Downloads, w.Approvals = "", nil
		if w.Stage == model.HostAwaitingStop {
			w.Stage = model.HostInstalling
		}
	}
	if level < IdentityLevel {
		w.Sources, w.Failure = nil, ""
		w.Withheld, w.Blame = nil, nil
		w.Repaired, w.LeftBehind = false, false
	}
	if level >= WholeHostLevel {
		return w
	}
	w.Others, w.Stale = nil, nil
	w.Warnings, w.Unplanned = nil, nil
	w.Undo, w.Fixes = nil, nil
	if w.Stage == model.HostUndoing {
		w.Stage = model.HostInstalling
	}
	w.Packages = slices.Clone(w.Packages)
	for i := range w.Packages {
		w.Packages[i].SecurityUnknown = false
	}
	return w
}

func (c HostWork) gate(cluster model.Cluster) error { return gateWork(&c.Work, cluster) }

// gateWork refuses the fields that HostWorkAt removes. w may be nil.
func gateWork(w *model.HostWork, cluster model.Cluster) error {
	if w != nil && (w.Wait != nil || w.Earlier != nil || explainsBakes(w.Blame)) {
		return gateWaits(true, "wait, earlier or explains", cluster)
	}
	if w == nil || reflect.DeepEqual(*w, HostWorkAt(cluster.Level, *w)) {
		return nil
	}
	if !reflect.DeepEqual(*w, HostWorkAt(IdentityLevel, *w)) {
		return op{level: ServingLevel}.gate("the stage installed, or the field unserved, not-admitted, approvals or downloads", cluster)
	}
	if !reflect.DeepEqual(*w, HostWorkAt(WholeHostLevel, *w)) {
		return op{level: IdentityLevel}.gate("the field sources, failure, withheld, blame, repaired or left-behind", cluster)
	}
	return op{level: WholeHostLevel}.gate("the field others, stale, warnings, unplanned, undo, fixes or security-unknown", cluster)
}

func (c StageCommit) gate(cluster model.Cluster) error {
	return cmp.Or(gateKind(c.Upgrade.Archive, cluster), gateFields(c.Upgrade.Archive.Services, c.Upgrade.Members, cluster))
}

// gateKind refuses a run whose kind is newer than the cluster's level.
func gateKind(a model.Archive, cluster model.Cluster) error {
	s := cmp.Or(cmp.Or(a.Hosts, &model.HostRun{}).Scheduled, &model.ScheduledPatch{})
	if err := gateWaits(s.SetAt+s.Bake != "" || s.First != nil, "set-at, first or bake", cluster); err != nil {
		return err
	}
	if h := a.Hosts; h != nil && (h.Packages != nil || h.Continues+h.UndoOf != "" || h.Scheduled != nil) {
		return op{level: IdentityLevel}.gate("the field packages, continues, undo-of or scheduled", cluster)
	}
	if a.Hosts != nil && a.Hosts.RestartOthers {
		return op{level: WholeHostLevel}.gate("the option restart-others", cluster)
	}
	if a.Hosts != nil && a.Hosts.Undo {
		return op{level: WholeHostLevel}.gate("the undo of a patch", cluster)
	}
	k := kind.OfArchive(a)
	return op{level: k.Level}.gate("a run of the kind "+k.ID, cluster)
}

// GateDebVersions reports whether a cluster may record the Debian versions of services.
func GateDebVersions(cluster model.Cluster) error {
	return op{level: 8}.gate("the Debian version of a service", cluster)
}

// GateCommands refuses builds whose manifest has a command that is too new for the cluster's level, because
// older members would skip that command.
func GateCommands(builds []model.ServiceBuild, cluster model.Cluster) error {
	for _, b := range builds {
		if name := manifest.Level8(b.Commands...); name != "" && cluster.Level < 8 {
			return op{level: 8}.gate("the "+name+" command of "+b.Name, cluster)
		}
	}
	return nil
}

// gateFields returns an error if builds or rows use fields of protocol level 8 or 9 in a cluster below that level.
func gateFields(builds []model.ServiceBuild, rows []model.Progress, cluster model.Cluster) error {
	if err := GateCommands(builds, cluster); err != nil {
		return err
	}
	for _, row := range rows {
		if err := gateEstate(row.Waits != "" || row.Overdue || row.Withdrawn, "waits, overdue or withdrawn", cluster); err != nil {
			return err
		}
		if err := gateWork(row.Host, cluster); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(rows, func(p model.Progress) bool { return p.Host != nil || p.Ranks != nil || p.LeftUnhealthy }) {
		return op{level: hostLevel}.gate("the work of a host", cluster)
	}
	if slices.ContainsFunc(builds, func(b model.ServiceBuild) bool { return b.DebVersion != "" }) ||
		slices.ContainsFunc(rows, func(p model.Progress) bool { return p.FromDeb != "" }) {
		return GateDebVersions(cluster)
	}
	return nil
}

func (c TroublesPut) gate(cluster model.Cluster) error {
	if !slices.ContainsFunc(c.Open, func(t model.Trouble) bool { return t.Call != "" }) {
		return nil
	}
	return op{level: IdentityLevel}.gate("the field call", cluster)
}

func (c NoticePut) gate(cluster model.Cluster) error {
	if c.Notice.About.Trouble != "" || len(c.Notice.About.Members) > 0 {
		return op{level: 7}.gate("a notification about a trouble", cluster)
	}
	if c.Notice.About.Service == "" {
		return nil
	}
	return op{level: serviceLevel}.gate("a notification about a service", cluster)
}

// InstanceAt returns an instance without those facts about its cluster that a protocol level lacks.
func InstanceAt(level int, in model.Instance) model.Instance {
	if level < ServingLevel {
		in.Fronts = nil
	}
	if level < IdentityLevel {
		in.ClusterFrom, in.ClusterID = "", ""
		in.Program, in.Peers = "", nil
	}
	if level < EstateLevel {
		in.Cluster, in.FormerCluster = "", ""
	}
	return in
}

// HasIdentity reports whether an instance uses a field of IdentityLevel.
func HasIdentity(in model.Instance) bool {
	return in.ClusterFrom != "" || in.ClusterID+in.Program != "" || in.Peers != nil
}

func (c MemberReport) gate(cluster model.Cluster) error {
	if slices.ContainsFunc(c.Member.Services, func(in model.Instance) bool { return in.Fronts != nil }) {
		return op{level: ServingLevel}.gate("the field fronts", cluster)
	}
	if c.Member.RootNote != "" && cluster.Level < IdentityLevel {
		return op{level: IdentityLevel}.gate("the field root-note", cluster)
	}
	if c.Member.PeerAddresses != nil || slices.ContainsFunc(c.Member.Services, HasIdentity) {
		return op{level: IdentityLevel}.gate("the field cluster-from, cluster-id, program, peers or peer-addresses", cluster)
	}
	hasCluster := func(in model.Instance) bool { return in.Cluster+in.FormerCluster != "" }
	if err := gateEstate(slices.ContainsFunc(c.Member.Services, hasCluster), "cluster", cluster); err != nil {
		return err
	}
	if err := gateTyped(c.Member.LostBinary != "", "lost-binary", cluster); err != nil || len(c.Member.Services) == 0 {
		return err
	}
	if slices.ContainsFunc(c.Member.Services, func(in model.Instance) bool { return in.Registered }) {
		return op{level: hostLevel}.gate("a registered service", cluster)
	}
	if slices.ContainsFunc(c.Member.Services, func(in model.Instance) bool { return in.DebVersion != "" }) {
		return GateDebVersions(cluster)
	}
	return op{level: serviceLevel}.gate("the services of a member", cluster)
}

func (c StageAnnounce) gate(cluster model.Cluster) error {
	if a := c.Staging.Archive; a.OfServices() || a.Service != "" || a.Restart {
		return cmp.Or(gateKind(a, cluster), op{level: serviceLevel}.gate("a package of services", cluster), gateFields(a.Services, nil, cluster))
	}
	for _, m := range c.Staging.Archive.Migrations {
		if m.Stall != 0 || m.Undo {
			return op{level: 5}.gate(fmt.Sprintf("the field stall or undo of migration %s", m.Name), cluster)
		}
	}
	return gateKind(c.Staging.Archive, cluster)
}
