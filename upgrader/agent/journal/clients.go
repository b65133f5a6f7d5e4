package journal

import (
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/model/manifest"
)

// Clients records what the clients of one instance could do before its last turns.
type Clients struct {
	Before []ClientsBefore `json:"before,omitempty"` // the oldest first
	// Lost holds the checks that keep the instance unhealthy, until they pass or are skipped.
	Lost manifest.CheckList `json:"lost,omitempty"`
	// Worked holds the checks that have passed at any time, and that the recipe still lists.
	Worked manifest.CheckList `json:"worked,omitempty"`
	// Varying holds the presumed checks that have failed outside a run, and so do not count.
	Varying manifest.CheckList `json:"varying,omitempty"`
}

// ClientsBefore holds the checks that had passed before the turn in one run.
type ClientsBefore struct {
	Run     string             `json:"run"`
	Checks  manifest.CheckList `json:"checks,omitempty"`
	Crashes Crashes            `json:"crashes,omitzero"`
}

// Crashes counts the crashes since a turn that an instance has repaired without systemd.
type Crashes struct {
	Last  string    `json:"last,omitempty"` // see manifest.ClientCheck.LastCrash; it may be older than the turn
	Count int       `json:"count,omitempty"`
	Seen  time.Time `json:"seen,omitzero"` // when Count last rose
}

// ClientsPath returns the file of a service's Clients.
func (d Dir) ClientsPath(service string) string {
	return filepath.Join(string(d), "clients-"+service+".json")
}

// ReadClients returns the zero record if there is none.
func (d Dir) ReadClients(service string) (Clients, error) {
	return Read[Clients](d.ClientsPath(service), "check by hand that the service serves its clients")
}

// Path is the clients' path to a leader, from before its hand-over until the path to the new leader has been compared with it.
type Path struct {
	Service string `json:"service,omitempty"`
	Hops    []Hop  `json:"hops,omitempty"`
	// Tested holds the IDs of the other hosts of the service whose own test had passed.
	Tested []string `json:"tested,omitempty"`
	// Broken describes the step that has failed on the other host. The outage then hands nothing over again.
	Broken string `json:"broken,omitempty"`
	// Addresses is the number of virtual addresses that a balancer had before its failed drain.
	Addresses int `json:"addresses,omitempty"`
	// Result describes the attempt to hand back.
	Result string `json:"result,omitempty"`
}

// Hop is an instance on a Path, with the checks that it had passed.
type Hop struct {
	Member  string             `json:"member,omitempty"` // of a balancer; "" is the host of the leader
	Service string             `json:"service"`
	Checks  manifest.CheckList `json:"checks"`
}
