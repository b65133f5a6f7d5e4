package access

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster/commit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Records are the users and the tokens that the cluster knows, as this member has them.
type Records interface {
	View(read func(*fsm.View) error) error
	// Applied is the index of the newest command in them.
	Applied() uint64
	Fault() error
}

// Cluster is the cluster, as who asks may change its records.
type Cluster interface {
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// ReadIndex returns when the records here are as new as the cluster's were at the call.
	ReadIndex(ctx context.Context) error
}

// Config is what access control asks of the floors below.
type Config struct {
	Records Records
	Cluster Cluster
	Pass    func(secret string) (model.Pass, bool) // what the migration may do that was handed the secret
	Through string                                 // the name of this member, for the audit trail
	Log     *slog.Logger
	DataDir string // of this member, for the token of its host; "" accepts none
}

// Control finds out who sent a request, and commits commands in their name.
type Control struct {
	config  Config
	logins  *logins
	refused *refusals
}

// New makes an access control that remembers no login yet.
func New(c Config) *Control {
	return &Control{config: c, logins: newLogins(), refused: &refusals{sums: map[refusal]tallied{}}}
}

// LogIn finds out who asks, and whether they have the role that is needed, and returns r on
// their behalf. A pass is looked for first: it is in memory, and must not count as a token
// that nobody knows.
func (a *Control) LogIn(r *http.Request, needed Role) (*http.Request, error) {
	if pass := a.passOf(r); pass != nil {
		rest.SetUser(r, "job:"+pass.Action)
		return r.WithContext(context.WithValue(r.Context(), passKey{}, pass)), withPass(*pass, r)
	}
	if a.fromHost(r) {
		rest.SetUser(r, "host:"+a.config.Through)
		return r, asHost(r)
	}
	who, err := a.WhoIs(r)
	rest.SetUser(r, who.User)
	if err != nil {
		a.refusedLogin(r, err)
		return r, err
	}
	if err := permit(who, needed); err != nil {
		a.Refused(r, lackedRole, "of "+who.User, err)
		return r, err
	}
	rest.SetLogin(r, who)
	if sent := r; !rest.Inside(r) {
		rest.Recheck(r, func() error { return a.stillIn(LoginOf(sent)) })
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		r = a.Acting(r, who.User)
	}
	return r, nil
}

// Acting is r on behalf of somebody: what it changes goes into the audit trail.
func (a *Control) Acting(r *http.Request, by string) *http.Request {
	return r.WithContext(commit.WithActor(r.Context(), a.actor(r, by)))
}

func (a *Control) actor(r *http.Request, by string) model.Actor {
	return model.Actor{By: by, From: rest.RemoteHost(r), Through: a.config.Through}
}

// Note puts a line into the audit trail for what who sent r does without a command.
func (a *Control) Note(r *http.Request, class model.AuditClass, what string) error {
	return a.line(r.Context(), model.Act{Actor: a.actor(r, rest.User(r)), Class: class, What: what})
}

// line writes one of the audit trail, in the form that the cluster has. Sums are in none before
// the trail has chains.
func (a *Control) line(ctx context.Context, act model.Act) error {
	var cluster model.Cluster
	err := a.config.Records.View(func(v *fsm.View) (err error) {
		cluster, err = v.Cluster()
		return err
	})
	if err != nil || act.Sum != nil && fsm.Gate(fsm.OpAudit, cluster) != nil {
		return err
	}
	answer, err := a.config.Cluster.Propose(ctx, fsm.NewAudit(cluster.Level, act))
	return errors.Join(err, answer.Err())
}

// Write commits a command in the name of who sent r.
func (a *Control) Write(r *http.Request, op fsm.Op, body any) error {
	c, err := command(r, op, body)
	if err != nil {
		return err
	}
	answer, err := a.config.Cluster.Propose(r.Context(), c)
	if err != nil {
		return err
	}
	if fault := a.config.Records.Fault(); fault != nil {
		return fault
	}
	return answer.Err()
}

// Opened refuses what needs a command that members of the build before cannot read yet.
func (a *Control) Opened(op fsm.Op) error {
	var closed error
	err := a.config.Records.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		closed = fsm.Gate(op, c)
		return err
	})
	if err == nil && errors.Is(closed, fsm.ErrGate) {
		return model.Problemf(model.Conflict, "users, roles, tokens, trusted keys and notifications can be changed, and profiles patched, once the upgrade to this version is completed on every member: `theseus system upgrade status` shows it")
	}
	return errors.Join(err, closed)
}
