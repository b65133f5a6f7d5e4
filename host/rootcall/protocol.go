package rootcall

import (
	"net/netip"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// Protocol is the version of the helper's protocol. A connection carries one Request and one
// Response, each as a line of JSON. For an install, a Response with Send may come first; the
// caller then writes the bytes of the package.
//
// The helper is upgraded after the cluster, and only if root allows it, so a later theseusd
// must go on speaking this version.
const Protocol = 1

// HelperLevel counts the extensions of Protocol. A helper refuses unknown fields in a request, so an
// extension may only add operations, with their own request fields, and response fields.
const HelperLevel = 8

// oldestLevel is the HelperLevel of release 1.8. theseusd works with no helper below it.
const oldestLevel = 8

// Operation names a method of Host or System.
type Operation string

const (
	OpInstall Operation = "install"
	OpDrift   Operation = "drift"
	OpProbe   Operation = "probe"
	OpClients Operation = "clients"
	OpInspect Operation = "inspect"
	OpLog     Operation = "log"
	OpKeys    Operation = "keys"
	OpRun     Operation = "run"
	OpSwitch  Operation = "switch"
	OpReturn  Operation = "return"
	OpResume  Operation = "resume"
	OpPrune   Operation = "prune"
	OpAttempt Operation = "attempt"
	OpOutage  Operation = "outage"

	OpDeleteBackups Operation = "delete-backups"

	OpStop     Operation = "stop"
	OpStart    Operation = "start"
	OpHandOver Operation = "hand-over"

	OpStatus Operation = "status"
	OpCheck  Operation = "check"
	OpFreeze Operation = "freeze"
	OpNeeds  Operation = "needs"
	OpPatch  Operation = "patch"
	OpReboot Operation = "reboot"
	OpTrial  Operation = "trial"

	OpFreezeDebs Operation = "freeze-debs"
	OpHostKeys   Operation = "host-keys"

	OpCondition     Operation = "condition"
	OpOwnTest       Operation = "own-test"
	OpRestartOthers Operation = "restart-others"
	OpHold          Operation = "hold"
	OpRefresh       Operation = "refresh"
	OpWithhold      Operation = "withhold"

	OpKeepAs      Operation = "keep-as"
	OpLinks       Operation = "links"
	OpFreezeRound Operation = "freeze-round"

	OpShield           Operation = "shield"
	OpRestartPostponed Operation = "restart-postponed"

	OpReview   Operation = "review"
	OpKeepNote Operation = "keep-note"
	OpNote     Operation = "note"

	// The helper's server answers these two itself, without Execute.
	OpIdentify    Operation = "identify"
	OpUpgradeSelf Operation = "upgrade-self"
)

// OfHost reports whether the operation concerns the whole host, and so names no service.
func (o Operation) OfHost() bool {
	return slices.Contains([]Operation{OpStatus, OpCheck, OpFreeze, OpNeeds, OpPatch, OpReboot, OpTrial, OpFreezeDebs, OpHostKeys,
		OpCondition, OpRestartOthers, OpRefresh, OpWithhold, OpKeepAs, OpLinks, OpFreezeRound, OpShield, OpRestartPostponed,
		OpReview, OpKeepNote, OpNote, OpOwnTest, OpIdentify, OpUpgradeSelf}, o)
}

// SendsPackage reports whether the helper may go on to read a package from the connection.
func (o Operation) SendsPackage() bool {
	return o == OpInstall || o == OpFreezeDebs || o == OpUpgradeSelf
}

// Request is a call of the helper. It holds names and digests, but no path, command line or environment.
type Request struct {
	Protocol  int           `json:"protocol"`
	Operation Operation     `json:"operation"`
	Member    string        `json:"member"`
	Services  []string      `json:"services"`        // exactly one, except for an install and for an operation on the whole host
	Limit     time.Duration `json:"limit,omitempty"` // the time until the caller's deadline

	Image   string           `json:"image,omitempty"`
	Command manifest.Command `json:"command,omitempty"`
	Keep    []string         `json:"keep,omitempty"` // images, or IDs of patches

	Proof staging.Proof   `json:"proof,omitzero"`
	Lists []model.KeyList `json:"lists,omitempty"`
	Size  int64           `json:"size,omitempty"` // of the package

	Successors []netip.Addr  `json:"successors,omitempty"`
	Done       int           `json:"done,omitempty"`
	MayStrand  bool          `json:"mayStrand,omitempty"`
	Run        string        `json:"run,omitempty"` // ID of a patch
	Order      model.HostRun `json:"order,omitzero"`
	Boot       string        `json:"boot,omitempty"`
	Step       boot.Step     `json:"step,omitempty"`

	Withheld []model.PackageVersion `json:"withheld,omitempty"`
	Packages []string               `json:"packages,omitempty"`
	Lineage  host.Lineage           `json:"lineage,omitzero"`
	Round    host.Round             `json:"round,omitzero"`
	Shielded []string               `json:"shielded,omitempty"` // services

	Checks manifest.CheckSelection `json:"checks,omitzero"`
	Note   []byte                  `json:"note,omitempty"`

	Attempt host.AttemptOrder `json:"attempt,omitzero"`
	Outage  host.OutageOrder  `json:"outage,omitzero"`

	// Backups holds names. It is sent even if it is empty: a helper below oldestLevel does not know the field, and so
	// executes nothing.
	Backups []string `json:"backups"`
}

// Response is the helper's answer.
type Response struct {
	Level int        `json:"level,omitempty"` // the helper's HelperLevel
	Send  bool       `json:"send,omitempty"`
	Error string     `json:"error,omitempty"`
	Kind  model.Kind `json:"kind,omitempty"` // the kind of the error, if it is a model.Problem

	Inspection host.Inspection  `json:"inspection,omitzero"`
	Excerpt    model.LogExcerpt `json:"excerpt,omitzero"`
	Drift      []string         `json:"drift,omitempty"`
	Probe      host.Probe       `json:"probe,omitzero"`
	Result     host.Result      `json:"result,omitzero"`

	Clients manifest.CheckReport `json:"clients,omitzero"`
	Attempt host.AttemptState    `json:"attempt,omitzero"`

	Status    model.HostStatus    `json:"status,omitzero"`
	Findings  []model.Finding     `json:"findings,omitempty"`
	Frozen    host.Frozen         `json:"frozen,omitzero"`
	Needs     host.Needs          `json:"needs,omitzero"`
	Condition condition.Condition `json:"condition,omitzero"`
	OwnTest   host.OwnTest        `json:"ownTest,omitzero"`
	Progress  system.Progress     `json:"progress,omitzero"`
	Links     host.Links          `json:"links,omitzero"`
	Review    host.Review         `json:"review,omitzero"`
	Note      []byte              `json:"note,omitempty"`
	Learnt    bool                `json:"learnt,omitempty"`
	Identity  Identity            `json:"identity,omitzero"`
}
