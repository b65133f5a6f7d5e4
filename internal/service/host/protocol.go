package host

import (
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// The root helper's socket, below the root, and its unit.
const (
	HelperSocket = "/run/theseus-service-helper.sock"
	HelperUnit   = "theseus-service-helper.socket"
)

// Protocol is the version of the helper's protocol. A connection carries one Request and one
// Response, each as a line of JSON. For an install, a Response with Send may come first; the
// caller then writes the bytes of the package.
//
// The helper comes from the deb or rpm and is not upgraded with the cluster, so a later theseusd
// must go on speaking this version.
const Protocol = 1

// HelperLevel counts the extensions of that version. A helper refuses unknown fields of a request,
// so they add only operations and fields of the response. Level 1 adds inspect, log and keys, and asks
// systemd in a probe and a switch.
const HelperLevel = 1

// Operation names a method of Host.
type Operation string

const (
	OpInstall Operation = "install"
	OpDrift   Operation = "drift"
	OpProbe   Operation = "probe"
	OpInspect Operation = "inspect"
	OpLog     Operation = "log"
	OpKeys    Operation = "keys"
	OpRun     Operation = "run"
	OpSwitch  Operation = "switch"
	OpResume  Operation = "resume"
	OpPrune   Operation = "prune"
)

// Request is a call of the helper. It holds names and digests, but no path, command line or environment.
type Request struct {
	Protocol  int           `json:"protocol"`
	Operation Operation     `json:"operation"`
	Member    string        `json:"member"`
	Services  []string      `json:"services"`        // one, except for an install
	Limit     time.Duration `json:"limit,omitempty"` // the time until the caller's deadline

	Image   string           `json:"image,omitempty"`
	Command manifest.Command `json:"command,omitempty"`
	Keep    []string         `json:"keep,omitempty"`

	Proof staging.Proof   `json:"proof,omitzero"`
	Lists []model.KeyList `json:"lists,omitempty"`
	Size  int64           `json:"size,omitempty"` // of the package
}

// Response is the helper's answer.
type Response struct {
	Level int        `json:"level,omitempty"` // the helper's HelperLevel
	Send  bool       `json:"send,omitempty"`
	Error string     `json:"error,omitempty"`
	Kind  model.Kind `json:"kind,omitempty"` // of the error, if it is a model.Problem

	Inspection Inspection `json:"inspection,omitzero"`
	Log        string     `json:"log,omitempty"`
	Drift      []string   `json:"drift,omitempty"`
	Probe      Probe      `json:"probe,omitzero"`
	Result     Result     `json:"result,omitzero"`
}
