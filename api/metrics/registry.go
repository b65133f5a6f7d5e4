package metrics

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// Kind is the content type of Text.
const Kind = "text/plain; version=0.0.4; charset=utf-8"

// Process provides the process's own metrics.
type Process interface {
	// Connections returns the number of open client connections.
	Connections() int
	// LostLines returns the number of dropped log lines.
	LostLines() int64
	// Certificates returns the expiry of this member's certificates, by purpose.
	Certificates() map[string]time.Time
	// Size returns the disk usage of this member's data.
	Size() (store.Size, error)
}

// Cluster provides this member's view of the cluster.
type Cluster interface {
	State() consensus.State
	// Quorum reports whether enough voters are reachable to write, and whether that is known.
	Quorum() (there, known bool)
}

// Status provides the upgrade's state.
type Status interface {
	Figures() (report.Figures, error)
}

// Sources are queried at each scrape. None of them blocks.
type Sources struct {
	Self    model.Member
	Process Process
	Cluster Cluster
	Status  Status
	Records fsm.Viewer
	// Checks returns whether each readiness condition holds.
	Checks func() map[string]bool
	// Restart returns the latest rolling restart of the members, or nil.
	Restart func() (*model.Job, error)
	// Patching returns the state of all hosts together.
	Patching func(now time.Time) (model.Patching, error)
}

// Registry holds a member's metrics. It is safe for concurrent use.
type Registry struct {
	*requests
	applies *prometheus.CounterVec
	all     *prometheus.Registry
	member  atomic.Pointer[memberState] // nil until Open
}

// memberState holds the state for all metrics other than requests.
type memberState struct {
	Sources
	downtime time.Duration // this member's downtime during its upgrade; 0 if unknown
}

// New returns a registry with only request and process metrics.
func New() *Registry {
	r := &Registry{requests: newRequests(), applies: newApplies(), all: prometheus.NewRegistry()}
	r.all.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		r.requests.total, r.requests.took, r.requests.inFlight, r)
	return r
}

// Open adds the member's metrics. Call it once, before serving.
func (r *Registry) Open(s Sources) {
	o := &memberState{Sources: s}
	if f, err := s.Status.Figures(); err == nil { // an error means that there are no records yet, and so no upgrade
		if since, out := f.Left(s.Self.ID); out {
			o.downtime = time.Since(since)
		}
	}
	r.member.Store(o)
}

// Text returns the response to a scrape.
func (r *Registry) Text() ([]byte, error) {
	families, err := r.all.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather the metrics: %w", err)
	}
	var text bytes.Buffer
	e := expfmt.NewEncoder(&text, expfmt.NewFormat(expfmt.TypeTextPlain))
	for _, family := range families {
		if err := e.Encode(family); err != nil {
			return nil, fmt.Errorf("write the metric %s: %w", family.GetName(), err)
		}
	}
	return text.Bytes(), nil
}

// Describe sends no descriptors, since the set of series varies.
func (r *Registry) Describe(chan<- *prometheus.Desc) {}

// Collect is called by each scrape.
func (r *Registry) Collect(out chan<- prometheus.Metric) {
	o := r.member.Load()
	if o == nil {
		return
	}
	r.applies.Collect(out)
	s := scrape{out}
	s.member(o)
	s.disk(o.Process)
	s.raft(o.Cluster)
	s.restart(o.Restart)
	s.patching(o.Sources)
	if f, err := o.Status.Figures(); err == nil { // without records these metrics are omitted
		s.cluster(f)
		s.upgrade(f)
		s.services(o.Self.Name, f)
		s.passes(f)
		s.host(o.Self.Name, f.Host)
		s.hostsOut(f)
		s.runs(f)
	}
	// A failed read leaves these values absent, and readiness reports it.
	_ = o.Records.View(func(v *fsm.View) error { return errors.Join(s.backups(v), s.troubles(v), s.holds(v)) })
}
