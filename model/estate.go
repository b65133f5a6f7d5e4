package model

import (
	"slices"
	"time"
)

// The options in Options.More that select and order the hosts of a run, from protocol level 9 on.
const (
	OptionOn       = "on"       // the selector behind Options.On, such as env=staging or n1,n2
	OptionParallel = "parallel" // how many hosts may have their turns at once, such as 10 or 25%
	OptionApart    = "apart"    // a label; hosts with the same value are never out together
	OptionFirst    = "first"    // the selector behind Options.First
	OptionBake     = "bake"     // how long the first hosts are watched, such as 72h
)

// IgnoreCluster in Options.Ignore accepts that instances have moved to another cluster of their service.
const IgnoreCluster = "cluster"

// Beside reports whether only a host's own groups can hold its turn up. Otherwise a host goes only while no other is out.
func (o Options) Beside() bool {
	return o.More[OptionOn]+o.More[OptionParallel]+o.More[OptionApart]+o.More[OptionFirst] != ""
}

// Selects reports whether the option on includes a member. Without that option it includes all.
func (o Options) Selects(id string) bool { return len(o.On) == 0 || slices.Contains(o.On, id) }

// Bake is the progress of the watch over a run's first hosts.
type Bake struct {
	Passed time.Duration `json:"passed"`         // summed over all leaders
	At     string        `json:"at"`             // when Passed was recorded, RFC 3339; for display only
	Over   bool          `json:"over,omitempty"` // the first hosts have passed their last check, so the others may go
	// Superseded names the versions of the run for which the archive had a later one by then.
	Superseded []string `json:"superseded,omitempty"`

	// Records have the remaining fields from protocol level 10 on.

	// Wait is set while the clock stands.
	Wait *BakeWait `json:"wait,omitempty" level:"10"`
	// Crashes holds the IDs of the first hosts' boots that have ended without a shutdown. The bake has begun again after each.
	Crashes []string `json:"crashes,omitempty" level:"10"`
	// Earlier is the part of Passed that the run's updates had baked before it.
	Earlier time.Duration `json:"earlier,omitempty" level:"11"`
	// MoreWaits holds the waits of further first hosts.
	MoreWaits []BakeWait `json:"more-waits,omitempty" level:"11"`
}

// Waits returns Wait and MoreWaits. b may be nil.
func (b *Bake) Waits() []BakeWait {
	if b == nil || b.Wait == nil {
		return nil
	}
	return append([]BakeWait{*b.Wait}, b.MoreWaits...)
}

// BakeWait says why a first host is not known to be healthy.
type BakeWait struct {
	Member string    `json:"member"` // ID
	Cause  BakeCause `json:"cause"`
	Why    string    `json:"why"`
	Unit   string    `json:"unit,omitempty"` // one that was stopped
	Since  string    `json:"since"`          // when the clock stopped, RFC 3339
}

// BakeCause classifies a BakeWait.
type BakeCause string

const (
	BakeSilent    BakeCause = "silent"    // the host does not answer
	BakeStopped   BakeCause = "stopped"   // a person has stopped one of its units
	BakeDisturbed BakeCause = "disturbed" // it or a host of its cluster is out, or is starting
	BakeFault     BakeCause = "fault"     // it has a fault that may still pass
	BakeNetwork   BakeCause = "network"   // it has lost routes, rules or firewall tables
	BakeLosses    BakeCause = "losses"    // it has another lasting loss, such as a container or a port
	BakeAlert     BakeCause = "alert"     // an alert holds it
	BakeApproval  BakeCause = "approval"  // the time has passed, and updates lack an approval; it is the last wait, and has no Member

	BakeAlertRepeated BakeCause = "alert-repeated" // an alert has fired twice, and nobody has accepted it
)

// IgnoreNetwork in Options.Ignore accepts that a first host has lost routes, rules or firewall tables.
const IgnoreNetwork = "network"

// IgnoreLosses in Options.Ignore accepts every loss of a first host that would hold the other hosts, including those of IgnoreNetwork.
const IgnoreLosses = "losses"

// IgnoreUndo in Options.Ignore lets a host go on that has lost a way back since the plan.
const IgnoreUndo = "undo"

// Accepts reports whether a run goes on despite the losses that IgnoreNetwork or IgnoreLosses names.
func (o Options) Accepts(losses string) bool {
	return slices.Contains(o.Ignore, losses) || slices.Contains(o.Ignore, IgnoreLosses)
}

// Labels holds the labels of one host by name.
type Labels map[string]string

// Group is a set of hosts of which only a few may be out at once.
type Group struct {
	Name    string   `json:"name"`              // for display
	Service string   `json:"service,omitempty"` // set for a cluster of a service
	Cluster string   `json:"cluster,omitempty"` // see Instance.Cluster
	Hosts   []string `json:"hosts"`             // names
	Budget  int      `json:"budget"`
}

// InCluster reports whether the instance counts as a member of a cluster of its service. An instance whose cluster is
// unknown counts in all of them, and "" stands for any cluster.
func (in Instance) InCluster(cluster string) bool {
	return cluster == "" || in.Cluster == "" || in.Cluster == cluster
}

// SharesCluster reports whether two members may have instances in the same cluster of a service. It compares only the
// names of the service and the cluster.
func (m Member) SharesCluster(other Member, service string) bool {
	a, b := m.Instance(service), other.Instance(service)
	return a != nil && b != nil && b.InCluster(a.Cluster)
}
