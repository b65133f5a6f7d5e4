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
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// Kind is the content type of Text.
const Kind = "text/plain; version=0.0.4; charset=utf-8"

// Process is what the process knows of itself.
type Process interface {
	// Connections is how many clients have open.
	Connections() int
	// LostLines is how many lines the log lacks.
	LostLines() int64
	// Certificates are when those that this member shows expire, by what they are for.
	Certificates() map[string]time.Time
	// Size is how much of the disk the data of this member takes.
	Size() (store.Size, error)
}

// Cluster is this member's place in it.
type Cluster interface {
	State() consensus.State
	// Quorum reports whether enough voters are there to write, if that is known.
	Quorum() (there, known bool)
}

// Status is how the upgrade is.
type Status interface {
	Figures() (report.Figures, error)
}

// Sources are what a Registry asks at each scrape. None of them waits.
type Sources struct {
	Self    model.Member
	Process Process
	Cluster Cluster
	Status  Status
	Records ledger.Records // optional
	// Checks are the conditions of being ready, and whether they hold.
	Checks func() map[string]bool
	// Restart, if set, returns the latest rolling restart of the members, or nil.
	Restart func() (*model.Job, error)
}

// Registry has all figures of one member. Its methods may be called at once.
type Registry struct {
	*requests
	all *prometheus.Registry
	own atomic.Pointer[own] // nil: the member is not open yet
}

// own are the figures beside those of requests.
type own struct {
	Sources
	away time.Duration // how long this member was out of service for its upgrade; 0: not known
}

// New makes a registry that knows nothing of the member yet but its requests and its process.
func New() *Registry {
	r := &Registry{requests: newRequests(), all: prometheus.NewRegistry()}
	r.all.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		r.requests.total, r.requests.took, r.requests.inFlight, r)
	return r
}

// Open is for a member that is about to serve. It is called once.
func (r *Registry) Open(s Sources) {
	o := &own{Sources: s}
	if f, err := s.Status.Figures(); err == nil { // without records there is no upgrade
		if since, out := f.Left(s.Self.ID); out {
			o.away = time.Since(since)
		}
	}
	r.own.Store(o)
}

// Text is what a scrape is answered with.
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

// Describe names nothing: which series there are depends on what is known.
func (r *Registry) Describe(chan<- *prometheus.Desc) {}

// Collect is called by each scrape.
func (r *Registry) Collect(out chan<- prometheus.Metric) {
	o := r.own.Load()
	if o == nil {
		return
	}
	s := scrape{out}
	s.member(o)
	s.disk(o.Process)
	s.raft(o.Cluster)
	s.restart(o.Restart)
	if f, err := o.Status.Figures(); err == nil { // without records there are none
		s.cluster(f)
		s.upgrade(f)
		s.services(o.Self.Name, f)
		s.passes(f)
	}
	if o.Records != nil { // a failed read leaves these values absent, and readiness reports it
		_ = o.Records.View(func(v *fsm.View) error { return errors.Join(s.backups(v), s.troubles(v)) })
	}
}
