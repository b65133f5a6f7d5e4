package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
)

// This file finds the run that answers a request to upgrade. One package can have several runs, each for other
// hosts, so its digest alone does not identify the run.

// needsStaging reports whether a package must be staged, given its recorded upgrade. A completed package of
// services is staged again, because its run may not have reached every host.
func needsStaging(u client.Upgrade, known bool) bool {
	return !known || u.Completed && u.OfService()
}

// stageForRun stages a package, and returns its digest. If the members had it already, it also returns its upgrade.
func stageForRun(a *cli.App, c *cobra.Command, api *client.Client, in *File,
	exclude []string) (name string, u client.Upgrade, err error) {
	blob, created, err := Stage(a, c, api, in, exclude)
	if err != nil || created {
		return blob.Path, u, err
	}
	u, _, err = upgradeWithDigest(c.Context(), api, strings.TrimPrefix(blob.Path, "sha256:"))
	return blob.Path, u, err
}

// checkHosts refuses a request if u has started on a selection of hosts, and the request is for other hosts or all.
func checkHosts(u client.Upgrade, o client.RunOptions) error {
	on := u.Selection[model.OptionOn]
	if !started(&u) || on == "" || sameSelector(on, o.On) {
		return nil
	}
	var state string
	switch {
	case u.Status == "working":
		state = "in progress: wait for its end with `" + run.CommandFor(u, "status") + " --follow`, complete it"
	case !u.Completed:
		state = "finished and not completed: wait for its completion, or run `" + run.CommandFor(u, "complete") + "`, " +
			"which ends the chance of a rollback"
	case u.OfService():
		return nil // the members would have staged the package again if any host lacked it
	default:
		state = "completed: delete it with `theseus system upgrade unstage`"
	}
	return model.Problemf(model.Conflict,
		"nothing was started: this package has an upgrade with --on %s, which is %s; then repeat this command", on, state)
}

// sameSelector reports whether two values of --on have the same names or labels, in any order.
func sameSelector(a, b string) bool {
	terms := func(selector string) []string {
		all := strings.FieldsFunc(selector, func(r rune) bool { return r == ',' || r == ' ' })
		slices.Sort(all)
		return slices.Compact(all)
	}
	return slices.Equal(terms(a), terms(b))
}

// startOwn starts or retries the upgrade whose last known state is before. It returns a client bound to that run.
func startOwn(a *cli.App, c *cobra.Command, api *client.Client, before client.Upgrade,
	o client.RunOptions) (*client.Client, error) {
	u, err := api.Start(c.Context(), o)
	if err != nil {
		return nil, cli.GaveUp(c.Context(), cli.Misread(c, err), maybeStarted)
	}
	earlier := before.Selection[model.OptionOn]
	if o.On == "" && earlier != "" && earlier == u.Selection[model.OptionOn] {
		err = a.Tell(nil, "this retry keeps --on %s of the earlier start; the other hosts are not upgraded", earlier)
	} else {
		err = checkHosts(u, o) // a start without options also succeeds if another command came first
	}
	return api.Confirming("").ForRun(u.ID), err // a confirmation covers only the start
}

// unstageRefused deletes the package that this command has staged, if the members have refused its start with --no-outage. It
// would otherwise be in the way of the next release. It returns the error of the start.
func unstageRefused(ctx context.Context, api *client.Client, name string, o client.RunOptions, refusal error) error {
	if o.More[model.OptionNoOutage] == "" || !cli.Answered("", http.StatusConflict, http.StatusUnprocessableEntity)(refusal) {
		return refusal
	}
	u, known, err := upgradeWithDigest(ctx, api, strings.TrimPrefix(name, "sha256:"))
	if !known || u.Status != "staged" {
		return errors.Join(refusal, err)
	}
	if _, err := run.Confirming(api.ForRun(u.ID), u, confirm.Unstage).Unstage(ctx); err != nil {
		return errors.Join(refusal, fmt.Errorf("the package stays staged: %w", err))
	}
	return cli.Advise(refusal, "the package was unstaged again, and no instance was touched")
}

// joinOwn returns a client bound to u, which an earlier command has started.
func joinOwn(a *cli.App, api *client.Client, u client.Upgrade) (*client.Client, error) {
	if u.Status == "finished" {
		return api.ForRun(u.ID), a.Tell(nil, "nothing was started: an earlier command has finished this upgrade")
	}
	return api.ForRun(u.ID), nil
}

// followOwn follows a run that has started. It keeps a timeout from being reported as one before the start.
func followOwn(a *cli.App, c *cobra.Command, api *client.Client, before client.Upgrade) error {
	return cli.GaveUp(c.Context(), run.FollowRequested(a, c, api, before), cli.SeeStatus)
}

// upgradeWithDigest returns the recorded upgrade if its package has this digest.
func upgradeWithDigest(ctx context.Context, api *client.Client, digest string) (u client.Upgrade, known bool, err error) {
	if digest == "" {
		return u, false, nil
	}
	u, err = api.ForUpgrade("sha256:"+digest).Upgrade(ctx, true)
	if refused, ok := errors.AsType[*model.Error](err); ok && refused.Code == http.StatusNotFound {
		return client.Upgrade{}, false, nil
	}
	if err != nil || u.Archive != "sha256:"+digest || u.Past {
		return client.Upgrade{}, false, err
	}
	return u, true, nil
}
