package upgrade

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
)

// guideFlags answer the prompts of an upgrade without a FILE.
type guideFlags struct {
	file   string
	staged bool
	yes    bool
}

func (g *guideFlags) define(f *pflag.FlagSet) {
	f.StringVar(&g.file, "file", "", "package to upgrade to; shows the plan and the trial run before it starts")
	f.BoolVar(&g.staged, "staged", false, "upgrade to the staged package instead of a FILE")
	f.BoolVar(&g.yes, "yes", false, "start without asking for confirmation")
}

// unused rejects flags that name a package when FILE is given. Environment variables are ignored.
func (g *guideFlags) unused(c *cobra.Command) error {
	for _, name := range []string{"file", "staged"} {
		if cli.Typed(c, name) {
			return cli.Usage(c, fmt.Errorf("expected one FILE or --%s, not both", name))
		}
	}
	return nil
}

// checkNonInteractive fails if a prompt would be needed and there is no terminal.
func (g *guideFlags) checkNonInteractive(c *cobra.Command, a *cli.App) error {
	switch {
	case g.file != "" && g.staged:
		return cli.Usage(c, errors.New("expected --file or --staged, not both"))
	case a.InTerminal:
		return nil
	case g.file == "" && !g.staged:
		return cli.Usage(c, errors.New("expected one FILE or a command; cannot prompt without a terminal: name the package with --file or THESEUS_FILE, or pass --staged or THESEUS_STAGED=true"))
	case !g.yes:
		return cli.Usage(c, errors.New("cannot prompt without a terminal: confirm the start with --yes or THESEUS_YES=true"))
	}
	return nil
}

// guide is an interactive upgrade: it prompts for missing input, shows a preview, and asks once for
// confirmation.
type guide struct {
	guideFlags
	app *cli.App
	c   *cobra.Command
	o   client.RunOptions
}

func (g *guide) run() error {
	if _, err := g.app.Format(g.c); err != nil {
		return err
	}
	if err := g.checkNonInteractive(g.c, g.app); err != nil {
		return err
	}
	api, info, err := g.app.Reach(g.c.Context())
	if err != nil {
		return err
	}
	defer api.Close()
	if !supportsStaging(info) {
		return g.upgradeSingle(api, info)
	}
	known, err := run.OnRecord(g.c.Context(), api)
	if err != nil {
		return err
	}
	// The given file may be of another name, which need not wait.
	mayGoBeside := g.file != "" && known != nil && known.Name != ""
	if known != nil && known.Status == "working" && !mayGoBeside {
		return g.join(api, *known)
	}
	name, err := g.put(api, known)
	if err != nil {
		return err
	}
	return g.upgradeStaged(api.ForUpgrade(name))
}

// join follows the running upgrade if it is the requested one.
func (g *guide) join(api *client.Client, known client.Upgrade) error {
	if t := run.ViewOf(known).Traits(); !t.Versioned {
		return model.Problemf(model.Conflict, "the %s is in progress: wait for its end with `theseus system upgrade status --follow`", t.Title)
	}
	if g.file != "" {
		in, err := g.archive("")
		if err != nil {
			return err
		}
		defer in.Close()
		return rolling(g.app, g.c, api, in, g.o)
	}
	if g.staged {
		if err := checkHosts(known, g.o); err != nil {
			return err
		}
	}
	if err := g.app.Tell(nil, "the upgrade to %s is in progress", known.To); err != nil {
		return err
	}
	api = api.ForUpgrade(known.Archive)
	if g.o.Said() {
		if _, err := api.Start(g.c.Context(), g.o); err != nil {
			return cli.Misread(g.c, err)
		}
	}
	return followOwn(g.app, g.c, api, client.Upgrade{})
}

// upgradeStaged shows the preview, asks for confirmation, and runs the upgrade.
func (g *guide) upgradeStaged(api *client.Client) error {
	ctx := g.c.Context()
	u, err := api.Upgrade(ctx, true)
	if err != nil {
		return err
	}
	if err := checkHosts(u, g.o); err != nil {
		return err
	}
	if started(&u) {
		api, err = joinOwn(g.app, api, u)
	} else {
		api, err = g.confirmAndStart(api, u)
	}
	if err != nil {
		return err
	}
	return followOwn(g.app, g.c, api, u)
}

// confirmAndStart starts the staged upgrade u after its preview, and returns a client bound to the run.
func (g *guide) confirmAndStart(api *client.Client, u client.Upgrade) (*client.Client, error) {
	if err := g.preview(api); err != nil {
		return nil, err
	}
	if err := g.chooseMode(u); err != nil {
		return nil, err
	}
	later := run.CommandFor(u, "start")
	if g.o.Force { // the start would be refused without --force
		later += " --force"
	}
	what := "the cluster"
	if u.OfService() {
		what = u.Service
	}
	from, to := u.Versions()
	question := fmt.Sprintf("Upgrade %s from %s to %s now?", what, from, to)
	if err := g.confirmOrDecline(question, "the package stays staged: "+later+" starts the upgrade"); err != nil {
		return nil, err
	}
	if !g.yes {
		api = run.Confirming(api, u, confirm.Start)
	}
	return startOwn(g.app, g.c, api, u, g.o)
}

// chooseMode prompts for the migration mode if there are migrations and no mode was given.
func (g *guide) chooseMode(u client.Upgrade) error {
	migrates := func(m model.MigrationProgress) bool { return m.Phase == model.Migrate }
	if g.yes || g.o.Mode != "" || u.Migration == nil || !slices.ContainsFunc(u.Migration.Migrations, migrates) {
		return nil
	}
	meanwhile := "and refuses other writes meanwhile;"
	if u.OfService() {
		meanwhile = "while the service serves;"
	}
	g.write("data is migrated: complete does it as part of the upgrade, "+meanwhile,
		"background does it while the cluster serves, and the upgrade waits for theseus system upgrade complete")
	for {
		answer, err := g.app.Ask(g.c.Context(), "Mode, complete or background", model.ModeComplete)
		if err != nil {
			return err
		}
		if answer == model.ModeComplete || answer == model.ModeBackground {
			g.o.Mode = answer
			return nil
		}
	}
}

// upgradeSingle upgrades a single server in one step.
func (g *guide) upgradeSingle(api *client.Client, info model.Info) error {
	if g.staged {
		return model.Problemf(model.Conflict, "%s does not stage packages, but upgrades itself in one step: name a FILE", api.Endpoint())
	}
	in, err := g.archive("")
	if err != nil {
		return err
	}
	defer in.Close()
	if err := g.confirmOrDecline("Upgrade the server from "+info.Version+" now?", "nothing was sent"); err != nil {
		return err
	}
	return upgradeWithPackage(g.app, g.c, api, in, info, g.o)
}

// Declined is the error for a declined confirmation.
type Declined struct{ Then string }

func (e *Declined) Error() string { return "not started, as you declined: " + e.Then }

func (g *guide) confirmOrDecline(question, otherwise string) error {
	if g.yes {
		return nil
	}
	yes, err := g.app.AskYes(g.c.Context(), question)
	if err == nil && !yes {
		err = &Declined{otherwise}
	}
	return err
}

// put stages the named package unless it is already staged, and returns its digest. If the package is
// refused, the user may name another.
func (g *guide) put(api *client.Client, known *client.Upgrade) (name string, err error) {
	staged := ""
	if known != nil && known.Status != "finished" && run.ViewOf(*known).Traits().Versioned {
		staged, name = known.To, known.Archive
	}
	if g.staged {
		if staged == "" {
			return "", model.Problemf(model.NotFound, "nothing is staged: name a FILE, or see theseus system upgrade stage")
		}
		return name, nil
	}
	for {
		in, err := g.archive(staged)
		if err != nil || in == nil {
			return name, err
		}
		put, err := g.putArchive(api, known, in)
		if g.file != "" || !refusesArchive(err) {
			return put, err
		}
		cli.Report(g.app.Stderr, err)
	}
}

func (g *guide) putArchive(api *client.Client, known *client.Upgrade, in *File) (name string, err error) {
	defer in.Close()
	same := known != nil && in.Digest != "" && known.Archive == "sha256:"+in.Digest
	if same && !needsStaging(*known, true) {
		return known.Archive, g.app.Tell(nil, "this package is staged already")
	}
	if err := checkBeforeUpload(g.c, api, in, g.o); err != nil {
		return "", err
	}
	blob, _, err := Stage(g.app, g.c, api, in, g.o.Exclude)
	return blob.Path, err
}

// refusesArchive reports whether err concerns the package, so that another might be accepted.
func refusesArchive(err error) bool {
	return cli.Answered("", http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity)(err)
}

// archive opens the named package, prompting if necessary. It returns nil to use the staged one.
func (g *guide) archive(staged string) (*File, error) {
	if g.file != "" {
		return OpenFile(g.app, g.c, g.file)
	}
	question := "Package: a file, a URL or catalog:NAME"
	if staged != "" {
		question += "; empty for " + staged + ", which is staged"
	}
	for {
		name, err := g.app.Ask(g.c.Context(), question, "")
		if err != nil || name == "" && staged != "" {
			return nil, err
		}
		if name == "" || name == "-" {
			continue
		}
		in, err := OpenFile(g.app, g.c, name)
		if err == nil || g.c.Context().Err() != nil {
			return in, err
		}
		cli.Report(g.app.Stderr, err)
	}
}
