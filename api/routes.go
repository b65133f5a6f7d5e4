package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/page"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// route registers every route, with its role and allowed inputs.
func (a *API) route() {
	a.routeMember()
	a.routeUsers()
	a.routeProfiles()
	a.routeUpgrade()
	a.routeServices()
	a.routeHosts()
	a.routeRuns()
	a.routeSteering()
	a.routeKeys()
	a.routeNotifications()
	a.routeSetup()
	a.routeJobs()
	a.routeEvents()
	a.routeSupport()
	a.routeRebar()
	a.routeConsensus()
}

// open returns an endpoint that needs no login.
func (a *API) open(h rest.Handler) rest.Endpoint { return a.router.Endpoint(h) }

// The minimum roles of routes.
const (
	viewer   = access.Viewer
	operator = access.Operator
	admin    = access.Admin
)

// known returns an endpoint that requires a role. It waits until this member has started.
func (a *API) known(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.router.Endpoint(h, a.gate.whenStarted, a.withLogin(needed))
}

func (a *API) read(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.known(needed, a.gate.unlessStopped(a.gate.current(h))).Asks("consistent")
}

// waiting lets a client long-poll for a response that differs from the one it has.
func (a *API) waiting(h rest.Handler) rest.Handler {
	return rest.WhenChanged(func() <-chan struct{} { return a.changed() }, h)
}

// list returns an endpoint that lists all objects of a kind, with filtering, sorting and paging.
func (a *API) list(needed access.Role, k rest.ListKind, h rest.Handler) rest.Endpoint {
	return k.Endpoint(a.read(needed, k.Of(h)))
}

func kindOfUsers() rest.ListKind { return rest.ListKindOf[model.Account]("users", "Name") }

func kindOfJobs() rest.ListKind { return rest.ListKindOf[model.Job]("jobs", "id") }

// alwaysReadable returns a read endpoint that works even if the store has stopped.
func (a *API) alwaysReadable(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.known(needed, a.gate.current(h)).Asks("consistent")
}

func (a *API) write(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.known(needed, a.gate.unlessStopped(a.gate.indexed(a.gate.confirmed(h))))
}

// patch returns a write endpoint whose result depends on the current records.
func (a *API) patch(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.write(needed, a.gate.reread(h)).WithBody()
}

// withLogin authenticates the caller and checks the role.
func (a *API) withLogin(needed access.Role) func(rest.Handler) rest.Handler {
	return func(next rest.Handler) rest.Handler {
		return func(h http.Header, r *http.Request) (int, any, error) {
			r, err := a.access.LogIn(r, needed)
			if err != nil {
				return 0, nil, err
			}
			return next(h, r)
		}
	}
}

// unlessPublic is withLogin, unless the operator has made the route public.
func (a *API) unlessPublic(needed access.Role) func(rest.Handler) rest.Handler {
	return func(next rest.Handler) rest.Handler {
		login := a.withLogin(needed)(next)
		return func(h http.Header, r *http.Request) (int, any, error) {
			if a.gate.public {
				return next(h, r)
			}
			return login(h, r)
		}
	}
}

func (a *API) routeMember() {
	r := a.router
	r.Get("/healthz", a.open(healthz))
	r.Get("/livez", a.open(healthz))
	r.Get("/readyz", a.open(a.gate.readyz).Asks("verbose"))
	r.Get("/openapi.yaml", a.open(description))
	r.Get("/openapi.json", a.open(descriptionInJSON()).WithoutShape())
	r.Get("/", a.open(page.Index))
	r.Get("/page/*", a.open(page.Asset))
	r.Get("/upgradeprogress", a.open(a.gate.atOnce(a.tracked.getOpen)))
	r.Get("/metrics", a.router.Endpoint(a.scrape, a.gate.whenStarted, a.unlessPublic(viewer)))
	r.Get(rest.Root+"/info", a.alwaysReadable(viewer, a.member.info))
	r.Get(rest.Root+"/audit", a.read(viewer, a.past.listActs).Asks("limit", "before", "class"))
	r.Get(rest.Root+"/features", a.list(viewer, rest.ListKindOf[model.Feature]("features", "name"), a.inspected.features))
	r.Post(rest.Root+"/system/restart", a.write(operator, a.restart.start).WithBody())
	r.Get(rest.Root+"/backups", a.read(viewer, a.backups.list).ThatIsCostly())
	r.Post(rest.Root+"/backups", a.write(operator, a.backups.create).WithBody())
	r.Post(rest.Root+"/backups/restore", a.write(admin, a.guarded(a.backups.restore)).WithBody())
	r.Post(rest.Root+"/backups/restore/profiles", a.write(admin, a.restores.restore).Asks("profile", "backup", "dry-run", "force").WithBody())
	r.Delete(rest.Root+"/backups/restore/gaps", a.write(admin, a.dismissGaps))
	r.Get(rest.Root+"/backups/schedule", a.read(viewer, a.schedule.get))
	r.Put(rest.Root+"/backups/schedule", a.write(admin, a.schedule.put).WithBody())
	r.Delete(rest.Root+"/backups/schedule", a.write(admin, a.schedule.delete))
	r.Handle(http.MethodGet, rest.Root+"/backups/{name}", a.read(admin, a.backups.get).ThatIsCostly()) // costly because it writes an audit line
	r.Delete(rest.Root+"/backups/{name}", a.write(admin, a.backups.drop))
}

func (a *API) routeUsers() {
	const users = rest.Root + "/users"
	r, u := a.router, &a.users
	r.Get(users, a.list(admin, kindOfUsers(), u.list))
	r.Post(users, a.write(admin, u.create).WithBody())
	r.Put(users+"/{name}", a.write(admin, u.changeRole).WithBody())
	r.Patch(users+"/{name}", a.patch(admin, u.patch))
	r.Delete(users+"/{name}", a.write(admin, a.gate.reread(u.delete)))

	// On these routes users can access their own account, and admins can access any account.
	r.Get(users+"/{name}", a.read(viewer, a.waiting(u.get)))
	r.Put(users+"/{name}/password", a.write(viewer, u.changePassword).WithBody())
	r.Handle(http.MethodGet, users+"/{name}/token", a.write(viewer, a.member.newToken).Asks("ttl", "role").ThatIsCostly())
	r.Get(users+"/{name}/tokens", a.list(viewer, rest.ListKindOf[model.TokenInfo]("tokens", "ID"), u.listTokens))
	r.Delete(users+"/{name}/tokens/{id}", a.write(viewer, u.revokeToken))
}

func (a *API) routeProfiles() {
	const profiles = rest.Root + "/profiles"
	r, p := a.router, &a.profiles
	r.Get(profiles, Kind().Endpoint(a.read(viewer, p.List).Asks("after")))
	r.Post(profiles, a.write(operator, p.Create).WithBody())
	r.Patch(profiles, a.write(operator, p.ChangeParams).WithBody())
	r.Get(profiles+"/{name}", a.read(viewer, a.waiting(rest.Slim(a.ofNamedRun((*ProfileRoutes).Get)))).Asks("slim", "params"))
	r.Put(profiles+"/{name}", a.write(operator, p.Put).WithBody())
	r.Patch(profiles+"/{name}", a.patch(operator, p.Patch))
	r.Delete(profiles+"/{name}", a.write(operator, p.Delete))
	r.Get(profiles+"/{name}/params", a.read(viewer, a.ofNamedRun((*ProfileRoutes).Params)))
	r.Post(profiles+"/{name}/params", a.write(operator, p.ReplaceParams).WithBody())
	r.Patch(profiles+"/{name}/params", a.patch(operator, p.PatchParams))
	r.Get(profiles+"/{name}/params/*", a.read(viewer, a.ofNamedRun((*ProfileRoutes).Param)))
	r.Post(profiles+"/{name}/params/*", a.write(operator, p.SetParam).WithBody())
	r.Delete(profiles+"/{name}/params/*", a.write(operator, a.gate.reread(p.RemoveParam)))
}

// routeRebar registers the routes that only Digital Rebar's clients use.
func (a *API) routeRebar() {
	r, b := a.router, &a.rebar
	r.Get(rest.Root+"/objects", a.read(viewer, b.Objects))
	r.Get(rest.Root+"/indexes", a.read(viewer, b.Indexes))
	r.Get(rest.Root+"/indexes/{type}", a.read(viewer, b.Index))
	r.Get(rest.Root+"/{type}", a.read(viewer, AbsentType).AsksFields(rest.Fields{Other: func([]string) bool { return true }}))
	r.Get(rest.Root+"/meta/profiles/{name}", a.read(viewer, a.profiles.Meta))
	r.Patch(rest.Root+"/meta/profiles/{name}", a.patch(operator, a.profiles.PatchMeta))
	r.Get(rest.Root+"/profiles/{name}/actions", a.read(viewer, a.profiles.Actions))

	const system = rest.Root + "/system"
	r.Get(system+"/actions", a.read(viewer, b.Actions))
	r.Get(system+"/actions/{name}", a.read(viewer, b.Action))
	r.Post(system+"/actions/{name}", a.write(operator, b.Run).WithBody())
	r.Get(system+"/cert", a.read(viewer, b.Certificate))
	r.Post(system+"/active", a.write(operator, a.consensus.lead))
	r.Post(system+"/passive", a.write(operator, a.gate.reread(a.consensus.follow))) // waits for an election to end
	r.Get(rest.Root+"/logs", a.known(operator, b.Logs).WithoutShape())
}

func (a *API) routeJobs() {
	const jobs = rest.Root + "/jobs"
	r, j := a.router, &a.jobs
	r.Get(jobs, a.list(viewer, kindOfJobs(), j.list))
	r.Post(jobs, a.write(operator, j.create).WithBody())
	r.Get(jobs+"/{id}", a.read(viewer, a.waiting(j.get)))
	r.Delete(jobs+"/{id}", a.write(operator, a.gate.reread(j.cancel)))
	r.Handle(http.MethodGet, jobs+"/{id}/log", a.read(viewer, j.log).Asks("follow"))
	r.Post(jobs+"/{id}/pause", a.write(operator, j.pause))
	r.Post(jobs+"/{id}/resume", a.write(operator, j.resume))
	r.Post(jobs+"/{id}/pace", a.write(operator, j.pace).WithBody())

	r.Get("/api/v0/jobs", a.read(viewer, j.listForRegistry))
	r.Post("/api/v0/jobs", a.write(operator, j.createForRegistry).WithBody())
}

// routeEvents registers the event streams. The streams are open-ended, and cross-site requests for them are
// refused.
func (a *API) routeEvents() {
	follow := func(h rest.Handler) rest.Endpoint {
		return a.router.Endpoint(a.gate.unlessStopped(h), access.ByQuery, a.gate.whenStarted, a.withLogin(viewer)).ThatIsCostly()
	}
	a.router.Handle(http.MethodGet, rest.Root+"/events", follow(a.events.Stream).Asks(StreamParams()...))
	a.router.Post(rest.Root+"/events", a.write(operator, a.events.Post).WithBody())
	a.router.Handle(http.MethodGet, rest.Root+"/ws", follow(a.events.Socket))
}

func (a *API) routeKeys() {
	const keys = rest.Root + "/system/keys"
	a.router.Get(keys, a.read(viewer, a.keys.get))
	a.router.Put(keys, a.write(admin, a.keys.put).WithBody())
}

func (a *API) routeNotifications() {
	const notifications = rest.Root + "/notifications"
	r, n := a.router, &a.notified
	r.Get(notifications, a.list(viewer, rest.ListKindOf[model.ReceiverStatus]("notifications", "name"), n.list))
	r.Put(notifications+"/{name}", a.write(admin, n.put).WithBody())
	r.Delete(notifications+"/{name}", a.write(admin, n.delete))
	r.Post(notifications+"/{name}/test", a.write(admin, n.test))
	r.Get(rest.Root+"/troubles", a.list(viewer, rest.ListKindOf[model.Trouble]("troubles", "id"), n.troubles))
}

func (a *API) routeUpgrade() {
	const upgrade = rest.Root + "/system/upgrade"
	r := a.router
	r.Post(upgrade, a.write(operator, a.uploads.inline).WithBody())
	r.Post(upgrade+"/stage", a.write(operator, a.uploads.stage).Asks("sha256", "exclude").WithParts())
	r.Get(upgrade+"/stage", a.read(viewer, a.uploads.received).Asks("sha256"))
	r.Delete(upgrade+"/stage", a.write(operator, a.gate.named(a.uploads.unstage)))

	r.Get(upgrade+"/package", a.read(viewer, a.keys.staged))
	r.Get(upgrade+"/plan", a.read(viewer, a.inspected.plan).Asks("to", "known"))
	r.Handle(http.MethodGet, upgrade+"/check", a.read(operator, a.inspected.check).WithoutOptions().ThatIsCostly())
	r.Post(upgrade+"/check", a.write(operator, a.inspected.check).WithOptions())
	r.Handle(http.MethodGet, upgrade+"/verify", a.read(operator, a.inspected.verify).ThatIsCostly())
	r.Post(upgrade+"/verify", a.write(operator, a.inspected.verify))

	r.Post(upgrade+"/run", a.write(operator, a.gate.named(a.rollout.run)).WithOptions())
	r.Delete(upgrade+"/run", a.write(operator, a.gate.named(a.rollout.cancel)))
	r.Post(upgrade+"/exec", a.write(operator, a.rollout.exec))
	r.Post(upgrade+"/pause", a.write(operator, a.gate.named(a.rollout.pause)))
	r.Post(upgrade+"/resume", a.write(operator, a.gate.named(a.rollout.resume)))
	r.Post(upgrade+"/rollback", a.write(operator, a.gate.named(a.rollout.rollback)).Asks("ignore"))
	r.Post(upgrade+"/complete", a.write(operator, a.gate.named(a.rollout.complete)).WithBody())

	r.Get(upgrade+"/status", a.alwaysReadable(viewer, a.tracked.get))
	r.Get(upgrade+"/progress", a.read(viewer, a.tracked.getProgress))
	lines := rest.ListKindOf[report.Line]("transcript", "")
	r.Get(upgrade+"/transcript", a.list(viewer, lines, a.past.currentLines))
	r.Get(upgrade+"/history", a.list(viewer, rest.ListKindOf[view.Past]("history", "id"), a.past.list))
	r.Get(upgrade+"/history/{id}", a.read(viewer, a.past.get))
	r.Get(upgrade+"/history/{id}/transcript", a.list(viewer, lines, a.past.lines))
	r.Get(upgrade+"/history/{id}/receipt", a.read(viewer, a.past.receipt))
	r.Get(upgrade+"/history/{id}/receipt/ca", a.read(viewer, a.past.receiptCA))
}

func (a *API) routeConsensus() {
	const consensus = rest.Root + "/system/consensus"
	r, c := a.router, &a.consensus
	peers := rest.ListKindOf[model.Peer]("peers", "ConsensusID")
	r.Get(consensus+"/peers", peers.Endpoint(a.alwaysReadable(viewer, peers.Of(c.peers))))
	r.Get(consensus+"/leader", a.read(viewer, c.getLeader))
	r.Get(consensus+"/active", a.read(viewer, c.getLeader))
	r.Get(consensus+"/id", a.read(viewer, c.ownID))
	r.Get(consensus+"/state", a.read(viewer, c.state))
	r.Get(consensus+"/fullstate", a.read(viewer, c.fullState))
	r.Get(consensus+"/introduction", a.read(viewer, c.introduction))
	r.Post(consensus+"/failOverSafe", a.write(viewer, c.failOverSafe).Asks("waitFor"))
	r.Get(consensus+"/safe-to-stop/{name}", a.read(viewer, c.safeToStop).ThatIsCostly())                              // queries every voter
	r.Get(consensus+"/ca", a.list(viewer, rest.ListKindOf[model.CA]("ca", "fingerprint"), a.cas.list).ThatIsCostly()) // queries every member
	r.Post(consensus+"/ca/rotate", a.write(admin, a.cas.rotate))
	r.Post(consensus+"/ca/retire", a.write(admin, a.cas.retire))
	r.Get(consensus+"/tokens", a.list(admin, rest.ListKindOf[shownToken]("tokens", "Name"), a.invites.list))
	r.Post(consensus+"/tokens", a.write(admin, a.invites.create).WithBody())
	r.Delete(consensus+"/tokens/{name}", a.write(admin, a.invites.revoke))
	r.Post(consensus+"/enroll", a.open(a.gate.whenStarted(a.gate.unlessStopped(a.invites.enroll))).WithBody())
	r.Post(consensus+"/transfer", a.write(operator, c.transfer).WithBody())
	r.Put(consensus+"/node/{id}/role", a.write(admin, c.setRole).WithBody())
	r.Delete(consensus+"/node/{id}", a.write(admin, a.guarded(c.removeMember)))
}
