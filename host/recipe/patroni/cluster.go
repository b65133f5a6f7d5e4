package patroni

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// member is an entry of /cluster, with what the members themselves say.
type member struct {
	Name, Role, Host string
	URL              string `json:"api_url"`
	Tags             struct {
		NoFailover, NoSync, NoStream *tag
		ReplicateFrom                scalar
		SyncPriority                 scalar `json:"sync_priority"`
		Priority                     scalar `json:"failover_priority"`
	}

	trouble    error // why it is no streaming replica
	lag        int64 // in bytes
	takesReads bool  // it passes a check of /replica
}

func (m member) leads() bool { return m.Role == "leader" || m.Role == "standby_leader" }

func (m member) isSynchronous() bool { return m.Role == "sync_standby" || m.Role == "quorum_standby" }

func (m member) mayLead() bool { return !m.Tags.NoFailover.bars(m.Tags.Priority) }

// tag is a member's boolean tag. Patroni takes any string but the empty one for true, even "false".
type tag bool

func (t *tag) UnmarshalJSON(text []byte) error {
	*t = tag(!slices.Contains([]string{"false", "0", `""`}, string(text)))
	return nil
}

func (t *tag) isOn() bool { return t != nil && bool(*t) }

// bars reports whether a tag such as nosync applies. Without the tag, the matching priority decides.
func (t *tag) bars(priority scalar) bool { return t.isOn() || t == nil && priority.or(1) <= 0 }

// rules is the answer to /config.
type rules struct {
	Synchronous scalar `json:"synchronous_mode"`
	NodeCount   scalar `json:"synchronous_node_count"`
	MaxLag      scalar `json:"maximum_lag_on_failover"`
}

// cluster is the answer to /cluster, which is what the DCS holds. A member that has stopped leaves it.
type cluster struct {
	Members   []member
	Pause     bool
	Scheduled *struct{ At string } `json:"scheduled_switchover"`

	rules        rules
	self, leader member
}

var errPaused = errors.New("the cluster is paused, so PostgreSQL would neither stop nor start with Patroni: run 'patronictl resume'")

// survey reads the cluster and asks each member, because the DCS is up to one loop_wait behind.
func (c client) survey(ctx context.Context) (cl cluster, err error) {
	if cl, err = get[cluster](ctx, c, c.url+"/cluster"); err == nil {
		cl.rules, err = get[rules](ctx, c, c.url+"/config")
	}
	if err != nil {
		return cl, fmt.Errorf("%w: check that Patroni reaches its DCS", err)
	}
	leader := slices.IndexFunc(cl.Members, member.leads)
	if leader < 0 {
		return cl, errors.New("the cluster has no leader: see 'patronictl list'")
	}
	answers := make([]status, len(cl.Members))
	ask := func(i int) {
		m := &cl.Members[i]
		if m.Name == c.name {
			m.URL = c.url + "/patroni"
		}
		answers[i], m.trouble = get[status](ctx, c, m.URL)
	}
	ask(leader) // first, so that later writes do not count as lag
	if err := cl.Members[leader].trouble; err != nil || !answers[leader].leads() {
		return cl, fmt.Errorf("the leader %s is not running: %w", cl.Members[leader].Name, cmp.Or(err, errors.New("wait for the failover")))
	}
	var asking sync.WaitGroup
	for i := range cl.Members {
		if i != leader {
			asking.Go(func() { ask(i) })
		}
	}
	asking.Wait()
	return cl, cl.combine(answers, leader, c.name)
}

// combine adds the members' answers.
func (cl *cluster) combine(answers []status, leader int, self string) error {
	streams := map[string]bool{}
	for _, a := range answers {
		for _, r := range a.Replication {
			streams[r.Name] = streams[r.Name] || r.State == "streaming"
		}
	}
	for i := range cl.Members {
		m := &cl.Members[i]
		if m.lag = max(answers[leader].position()-answers[i].position(), 0); m.trouble == nil && i != leader && (answers[i].State != "running" || !streams[m.Name]) {
			m.trouble = fmt.Errorf("it is %s, and does not stream", answers[i].State)
		}
		m.takesReads = i != leader && answers[i].State == "running" && !answers[i].Tags.NoLoadBalance.isOn()
		if m.Name == self {
			cl.self = *m
		}
	}
	if cl.leader = cl.Members[leader]; cl.self.Name == "" {
		return fmt.Errorf("the cluster has no member %s: set PATRONI_NAME to this host's", self)
	}
	return nil
}

// synchronous reports whether Patroni chooses synchronous standbys, which it does not in a standby cluster.
func (cl cluster) synchronous() bool {
	return cl.rules.Synchronous.isOn() && cl.leader.Role == "leader"
}

// replicas returns the other members that pass a test, and the reasons against the rest.
func (cl cluster) replicas(objection func(member) string) (good []member, reasons string) {
	var all []string
	for _, m := range cl.Members {
		switch why := objection(m); {
		case m.leads() || m.Name == cl.self.Name:
		case m.trouble != nil:
			all = append(all, fmt.Sprintf("; %s: %v", m.Name, m.trouble))
		case why != "":
			all = append(all, "; "+m.Name+" "+why)
		default:
			good = append(good, m)
		}
	}
	return good, strings.Join(all, "")
}

// candidates returns the members to which the leader may switch over.
func (cl cluster) candidates() ([]member, error) {
	if cl.Pause {
		return nil, errPaused
	}
	if cl.Scheduled != nil {
		return nil, fmt.Errorf("a switchover is scheduled for %s: wait for it, or cancel it with 'patronictl flush'", cl.Scheduled.At)
	}
	good, reasons := cl.replicas(func(m member) string {
		switch limit := cl.rules.MaxLag.or(1 << 20); {
		case !m.mayLead():
			return "has the tag nofailover"
		case cl.synchronous() && !m.isSynchronous():
			return "is no synchronous standby"
		case m.lag > limit:
			return fmt.Sprintf("lags by %d bytes, over maximum_lag_on_failover", m.lag)
		}
		return ""
	})
	if len(good) == 0 {
		return nil, fmt.Errorf("no member could take over%s: start or repair a replica, or set ALLOW_OUTAGE=yes", reasons)
	}
	return good, nil
}

// againstSynchronous returns the reason why a member could not be a synchronous standby once this one has stopped, or "".
func (cl cluster) againstSynchronous(m member) string {
	if !cl.synchronous() {
		return ""
	}
	if m.Tags.NoSync.bars(m.Tags.SyncPriority) {
		return "has the tag nosync, or a sync_priority below 1"
	}
	for _, source := range cl.Members {
		mayTakeOver := cl.self.leads() && source.mayLead() && source.isSynchronous()
		staysReplica := !source.leads() && source.Name != cl.self.Name && source.trouble == nil && !mayTakeOver
		if staysReplica && source.Name != m.Name && strings.EqualFold(source.Name, string(m.Tags.ReplicateFrom)) {
			return "streams from " + source.Name + ", by its tag replicatefrom"
		}
	}
	return ""
}

// spares returns an error unless a leader and enough streaming replicas are left without this member. By default
// that is one, or as many as synchronous mode asks for. minReplicas replaces the default.
func (cl cluster) spares(minReplicas scalar) error {
	if cl.Pause {
		return errPaused
	}
	good, reasons := cl.replicas(cl.againstSynchronous)
	needed, left := int64(1), int64(len(good))
	if cl.synchronous() {
		needed = cl.rules.NodeCount.or(1)
	}
	if cl.self.leads() {
		if _, err := cl.candidates(); err != nil {
			return err
		}
		left--
	}
	if needed = minReplicas.or(needed); left < needed {
		return fmt.Errorf("the leader would have %d of %d required replica(s)%s: start or add one, lower MIN_REPLICAS, or set ALLOW_OUTAGE=yes",
			left, needed, reasons)
	}
	return nil
}
