package access

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Cluster proposes commands and makes consistent reads.
type Cluster interface {
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// ReadIndex waits until the local records are as new as the cluster's were at the time of the call.
	ReadIndex(ctx context.Context) error
}

// Config holds the dependencies of a Control.
type Config struct {
	Records *store.Store
	Cluster Cluster
	Pass    func(secret string) (model.Pass, bool) // returns the permissions of the migration that holds secret
	Through string                                 // the name of this member, for the audit trail
	Log     *slog.Logger
	DataDir string // this member's data directory, which holds the host token; "" accepts no host token
}

// Control authenticates requests, and commits commands in the caller's name.
type Control struct {
	config  Config
	logins  *logins
	refused *refusals
}

// New returns a Control with empty login caches.
func New(c Config) *Control {
	return &Control{config: c, logins: newLogins(), refused: &refusals{sums: map[refusal]refusalCount{}}}
}

// LogIn authenticates the caller, checks the role, and returns r with the login attached. It looks for a
// migration's pass first: passes are in memory, and must not count as unknown tokens.
func (a *Control) LogIn(r *http.Request, needed Role) (*http.Request, error) {
	if pass := a.passOf(r); pass != nil {
		rest.SetUser(r, "job:"+pass.Action)
		return r.WithContext(context.WithValue(r.Context(), passKey{}, pass)), checkPass(*pass, r)
	}
	if a.fromHost(r) {
		rest.SetUser(r, "host:"+a.config.Through)
		return a.Acting(r, rest.User(r)), checkHostRequest(r)
	}
	who, err := a.whoIsNow(r, needed)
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
		rest.Recheck(r, func() error { return a.recheckLogin(LoginOf(sent)) })
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		r = a.Acting(r, who.User)
	}
	return r, nil
}

// Require refuses a part of a request that needs a higher role than its route does.
func (a *Control) Require(r *http.Request, needed Role, part string) error {
	who := LoginOf(r)
	err := permit(who, needed)
	if err == nil {
		return nil
	}
	a.Refused(r, lackedRole, "of "+who.User, err)
	return model.Problemf(model.Forbidden, "%s: %v", part, err)
}

// Acting returns r with the user named by as its actor, so that the request's changes are audited.
func (a *Control) Acting(r *http.Request, by string) *http.Request {
	return r.WithContext(cluster.WithActor(r.Context(), a.actor(r, by)))
}

func (a *Control) actor(r *http.Request, by string) model.Actor {
	return model.Actor{By: by, From: rest.RemoteHost(r), Through: a.config.Through}
}

// Note records an action by r's caller in the audit trail. It is for actions that commit no command of their
// own.
func (a *Control) Note(r *http.Request, class model.AuditClass, what string) error {
	return a.line(r.Context(), model.Act{Actor: a.actor(r, rest.User(r)), Class: class, What: what})
}

// line writes an audit line.
func (a *Control) line(ctx context.Context, act model.Act) error {
	answer, err := a.config.Cluster.Propose(ctx, fsm.NewAudit(fsm.OldestLevel, act))
	return errors.Join(err, answer.Err())
}

// Write commits a command in the name of r's caller.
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
