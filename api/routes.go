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
	return a.router.Endpoint(h, a.whenStarted, a.withLogin(needed))
}

func (a *API) read(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.known(needed, a.unlessStopped(a.current(h))).Asks("consistent")
}

// waiting lets a client long-poll for a response that differs from the one it has.
func (a *API) waiting(h rest.Handler) rest.Handler {
	return rest.WhenChanged(func() <-chan struct{} { return a.Store.Changed() }, h)
}

// list returns an endpoint that lists all objects of a kind, with filtering, sorting and paging.
func (a *API) list(needed access.Role, k rest.ListKind, h rest.Handler) rest.Endpoint {
	return k.Endpoint(a.read(needed, k.Of(h)))
}

func kindOfUsers() rest.ListKind { return rest.ListKindOf[model.Account]("users", "Name") }

func kindOfJobs() rest.ListKind { return rest.ListKindOf[model.Job]("jobs", "id") }

// alwaysReadable returns a read endpoint that works even if the store has stopped.
func (a *API) alwaysReadable(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.known(needed, a.current(h)).Asks("consistent")
}

func (a *API) write(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.known(needed, a.unlessStopped(a.indexed(a.confirmed(h))))
}

// patch returns a write endpoint whose result depends on the current records.
func (a *API) patch(needed access.Role, h rest.Handler) rest.Endpoint {
	return a.write(needed, a.reread(h)).WithBody()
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
			if a.MetricsPublic {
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
	r.Get("/readyz", a.open(a.readyz).Asks("verbose"))
	r.Get("/openapi.yaml", a.open(description))
	r.Get("/openapi.json", a.open(descriptionInJSON()).WithoutShape())
	r.Get("/", a.open(page.Index))
	r.Get("/page/*", a.open(page.Asset))
	r.Get("/upgradeprogress", a.open(a.atOnce(a.publicProgress)))
	r.Get("/metrics", a.router.Endpoint(a.scrape, a.whenStarted, a.unlessPublic(viewer)))
	r.Get(rest.Root+"/info", a.alwaysReadable(viewer, a.getInfo))
	r.Get(rest.Root+"/audit", a.read(viewer, a.listActs).Asks("limit", "before", "class"))
	r.Get(rest.Root+"/features", a.list(viewer, rest.ListKindOf[model.Feature]("features", "name"), a.listFeatures))
	r.Post(rest.Root+"/system/restart", a.write(operator, a.startRestart).WithBody())
	r.Get(rest.Root+"/backups", a.read(viewer, a.listBackups).ThatIsCostly())
	r.Post(rest.Root+"/backups", a.write(operator, a.createBackup).WithBody())
	r.Post(rest.Root+"/backups/restore", a.write(admin, a.guarded(a.restoreBackup)).WithBody())
	r.Post(rest.Root+"/backups/restore/profiles", a.write(admin, a.restoreProfiles).Asks("profile", "backup", "dry-run", "force").WithBody())
	r.Delete(rest.Root+"/backups/restore/gaps", a.write(admin, a.dismissGaps))
	r.Get(rest.Root+"/backups/schedule", a.read(viewer, a.getBackupSchedule))
	r.Put(rest.Root+"/backups/schedule", a.write(admin, a.putBackupSchedule).WithBody())
	r.Delete(rest.Root+"/backups/schedule", a.write(admin, a.deleteBackupSchedule))
	r.Handle(http.MethodGet, rest.Root+"/backups/{name}", a.read(admin, a.getBackup).ThatIsCostly()) // costly because it writes an audit line
	r.Delete(rest.Root+"/backups/{name}", a.write(admin, a.dropBackup))
}

func (a *API) routeUsers() {
	const users = rest.Root + "/users"
	r := a.router
	r.Get(users, a.list(admin, kindOfUsers(), a.listUsers))
	r.Post(users, a.write(admin, a.createUser).WithBody())
	r.Put(users+"/{name}", a.write(admin, a.changeRole).WithBody())
	r.Patch(users+"/{name}", a.patch(admin, a.patchUser))
	r.Delete(users+"/{name}", a.write(admin, a.reread(a.deleteUser)))

	// On these routes users can access their own account, and admins can access any account.
	r.Get(users+"/{name}", a.read(viewer, a.waiting(a.getUser)))
	r.Put(users+"/{name}/password", a.write(viewer, a.changePassword).WithBody())
	r.Handle(http.MethodGet, users+"/{name}/token", a.write(viewer, a.newToken).Asks("ttl", "role").ThatIsCostly())
	r.Get(users+"/{name}/tokens", a.list(viewer, rest.ListKindOf[model.TokenInfo]("tokens", "ID"), a.listTokens))
	r.Delete(users+"/{name}/tokens/{id}", a.write(viewer, a.revokeToken))
}

func (a *API) routeProfiles() {
	const profiles = rest.Root + "/profiles"
	r := a.router
	r.Get(profiles, kindOfProfiles().Endpoint(a.read(viewer, a.listProfiles).Asks("after")))
	r.Post(profiles, a.write(operator, a.createProfile).WithBody())
	r.Patch(profiles, a.write(operator, a.changeParams).WithBody())
	r.Get(profiles+"/{name}", a.read(viewer, a.waiting(rest.Slim(a.getProfile))).Asks("slim", "params"))
	r.Put(profiles+"/{name}", a.write(operator, a.putProfile).WithBody())
	r.Patch(profiles+"/{name}", a.patch(operator, a.patchProfile))
	r.Delete(profiles+"/{name}", a.write(operator, a.deleteProfile))
	r.Get(profiles+"/{name}/params", a.read(viewer, a.getParams))
	r.Post(profiles+"/{name}/params", a.write(operator, a.replaceParams).WithBody())
	r.Patch(profiles+"/{name}/params", a.patch(operator, a.patchParams))
	r.Get(profiles+"/{name}/params/*", a.read(viewer, a.getParam))
	r.Post(profiles+"/{name}/params/*", a.write(operator, a.setParam).WithBody())
	r.Delete(profiles+"/{name}/params/*", a.write(operator, a.reread(a.removeParam)))
}

// routeRebar registers the routes that only Digital Rebar's clients use.
func (a *API) routeRebar() {
	r := a.router
	r.Get(rest.Root+"/objects", a.read(viewer, listObjects))
	r.Get(rest.Root+"/indexes", a.read(viewer, listIndexes))
	r.Get(rest.Root+"/indexes/{type}", a.read(viewer, getIndex))
	r.Get(rest.Root+"/{type}", a.read(viewer, listAbsent).AsksFields(rest.Fields{Other: func([]string) bool { return true }}))
	r.Get(rest.Root+"/meta/profiles/{name}", a.read(viewer, a.getMeta))
	r.Patch(rest.Root+"/meta/profiles/{name}", a.patch(operator, a.patchMeta))
	r.Get(rest.Root+"/profiles/{name}/actions", a.read(viewer, a.profileActions))

	const system = rest.Root + "/system"
	r.Get(system+"/actions", a.read(viewer, a.listActions))
	r.Get(system+"/actions/{name}", a.read(viewer, a.getAction))
	r.Post(system+"/actions/{name}", a.write(operator, a.runAction).WithBody())
	r.Get(system+"/cert", a.read(viewer, a.getCertificate))
	r.Post(system+"/active", a.write(operator, a.becomeActive))
	r.Post(system+"/passive", a.write(operator, a.reread(a.becomePassive))) // waits for an election to end
	r.Get(rest.Root+"/logs", a.known(operator, a.recentLog).WithoutShape())
}

func (a *API) routeJobs() {
	const jobs = rest.Root + "/jobs"
	r := a.router
	r.Get(jobs, a.list(viewer, kindOfJobs(), a.listJobs))
	r.Post(jobs, a.write(operator, a.createJob).WithBody())
	r.Get(jobs+"/{id}", a.read(viewer, a.waiting(a.getJob)))
	r.Delete(jobs+"/{id}", a.write(operator, a.reread(a.cancelJob)))
	r.Handle(http.MethodGet, jobs+"/{id}/log", a.read(viewer, a.jobLog).Asks("follow"))
	r.Post(jobs+"/{id}/pause", a.write(operator, a.pauseJob))
	r.Post(jobs+"/{id}/resume", a.write(operator, a.resumeJob))
	r.Post(jobs+"/{id}/pace", a.write(operator, a.paceJob).WithBody())

	r.Get("/api/v0/jobs", a.read(viewer, a.listRegistryJobs))
	r.Post("/api/v0/jobs", a.write(operator, a.createRegistryJob).WithBody())
}

// routeEvents registers the event streams. The streams are open-ended, and cross-site requests for them are
// refused.
func (a *API) routeEvents() {
	follow := func(h rest.Handler) rest.Endpoint {
		return a.router.Endpoint(a.unlessStopped(h), access.ByQuery, a.whenStarted, a.withLogin(viewer)).ThatIsCostly()
	}
	a.router.Handle(http.MethodGet, rest.Root+"/events", follow(a.eventStream).Asks("after", "filter", "once"))
	a.router.Post(rest.Root+"/events", a.write(operator, a.postEvent).WithBody())
	a.router.Handle(http.MethodGet, rest.Root+"/ws", follow(a.eventSocket))
}

func (a *API) routeKeys() {
	const keys = rest.Root + "/system/keys"
	a.router.Get(keys, a.read(viewer, a.getKeys))
	a.router.Put(keys, a.write(admin, a.putKeys).WithBody())
}

func (a *API) routeNotifications() {
	const notifications = rest.Root + "/notifications"
	r := a.router
	r.Get(notifications, a.list(viewer, rest.ListKindOf[model.ReceiverStatus]("notifications", "name"), a.listReceivers))
	r.Put(notifications+"/{name}", a.write(admin, a.putReceiver).WithBody())
	r.Delete(notifications+"/{name}", a.write(admin, a.deleteReceiver))
	r.Post(notifications+"/{name}/test", a.write(admin, a.testReceiver))
	r.Get(rest.Root+"/troubles", a.list(viewer, rest.ListKindOf[model.Trouble]("troubles", "id"), a.listTroubles))
}

func (a *API) routeUpgrade() {
	const upgrade = rest.Root + "/system/upgrade"
	r := a.router
	r.Post(upgrade, a.write(operator, a.inlineUpgrade).WithBody())
	r.Post(upgrade+"/stage", a.write(operator, a.stageUpload).Asks("sha256", "exclude").WithParts())
	r.Get(upgrade+"/stage", a.read(viewer, a.uploadProgress).Asks("sha256"))
	r.Delete(upgrade+"/stage", a.write(operator, a.named(a.unstage)))

	r.Get(upgrade+"/package", a.read(viewer, aimed(a.stagedPackage)))
	r.Get(upgrade+"/plan", a.read(viewer, aimed(a.planUpgrade)).Asks("to", "known"))
	r.Handle(http.MethodGet, upgrade+"/check", a.read(operator, aimed(a.checkUpgrade)).WithoutOptions().ThatIsCostly())
	r.Post(upgrade+"/check", a.write(operator, aimed(a.checkUpgrade)).WithOptions())
	r.Handle(http.MethodGet, upgrade+"/verify", a.read(operator, aimed(a.verifyUpgrade)).ThatIsCostly())
	r.Post(upgrade+"/verify", a.write(operator, aimed(a.verifyUpgrade)))

	r.Post(upgrade+"/run", a.write(operator, a.named(a.runUpgrade)).WithOptions())
	r.Delete(upgrade+"/run", a.write(operator, a.named(a.cancelUpgrade)))
	r.Post(upgrade+"/exec", a.write(operator, a.execUpgrade))
	r.Post(upgrade+"/pause", a.write(operator, a.named(a.pauseRun)))
	r.Post(upgrade+"/resume", a.write(operator, a.named(a.resumeUpgrade)))
	r.Post(upgrade+"/rollback", a.write(operator, a.named(a.rollBackUpgrade)).Asks("ignore", "to").WithBody())
	r.Post(upgrade+"/complete", a.write(operator, a.named(a.completeUpgrade)).WithBody())

	r.Get(upgrade+"/status", a.alwaysReadable(viewer, a.upgradeStatus))
	r.Get(upgrade+"/progress", a.read(viewer, aimed(a.upgradeProgress)))
	lines := rest.ListKindOf[report.Line]("transcript", "")
	r.Get(upgrade+"/transcript", a.list(viewer, lines, a.currentLines))
	r.Get(upgrade+"/history", a.list(viewer, rest.ListKindOf[view.Past]("history", "id"), a.listHistory).Asks("name", "since"))
	r.Get(upgrade+"/history/{id}", a.read(viewer, a.getHistory))
	r.Get(upgrade+"/history/{id}/transcript", a.list(viewer, lines, a.historyLines))
	r.Get(upgrade+"/history/{id}/receipt", a.read(viewer, a.getReceipt))
	r.Get(upgrade+"/history/{id}/receipt/ca", a.read(viewer, a.getReceiptCA))
}

func (a *API) routeConsensus() {
	const consensus = rest.Root + "/system/consensus"
	r := a.router
	peers := rest.ListKindOf[model.Peer]("peers", "ConsensusID")
	r.Get(consensus+"/peers", peers.Endpoint(a.alwaysReadable(viewer, peers.Of(a.listPeers))))
	r.Get(consensus+"/leader", a.read(viewer, a.getLeader))
	r.Get(consensus+"/active", a.read(viewer, a.getLeader))
	r.Get(consensus+"/id", a.read(viewer, a.ownID))
	r.Get(consensus+"/state", a.read(viewer, a.getState))
	r.Get(consensus+"/fullstate", a.read(viewer, a.getFullState))
	r.Get(consensus+"/introduction", a.read(viewer, a.introduction))
	r.Post(consensus+"/failOverSafe", a.write(viewer, a.failOverSafe).Asks("waitFor"))
	r.Get(consensus+"/safe-to-stop/{name}", a.read(viewer, a.safeToStop).ThatIsCostly())                             // queries every voter
	r.Get(consensus+"/ca", a.list(viewer, rest.ListKindOf[model.CA]("ca", "fingerprint"), a.listCAs).ThatIsCostly()) // queries every member
	r.Post(consensus+"/ca/rotate", a.write(admin, a.rotateCA))
	r.Post(consensus+"/ca/retire", a.write(admin, a.retireCA))
	r.Get(consensus+"/tokens", a.list(admin, rest.ListKindOf[shownToken]("tokens", "Name"), a.listJoinTokens))
	r.Post(consensus+"/tokens", a.write(admin, a.createJoinToken).WithBody())
	r.Delete(consensus+"/tokens/{name}", a.write(admin, a.revokeJoinToken))
	r.Post(consensus+"/enroll", a.open(a.whenStarted(a.unlessStopped(a.enroll))).WithBody())
	r.Post(consensus+"/transfer", a.write(operator, a.transferLead).WithBody())
	r.Put(consensus+"/node/{id}/role", a.write(admin, a.setRole).WithBody())
	r.Delete(consensus+"/node/{id}", a.write(admin, a.guarded(a.removeMember)))
}
