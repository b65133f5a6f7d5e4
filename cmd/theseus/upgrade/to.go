package upgrade

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/internal/helptext"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

const toHelp = `
With --to the command takes as many upgrades (hops) through a catalog as the version rules
require, for Theseus or for a --service. It stops at each release of Theseus that has
migrations. It prints the path, downloads and verifies every package, asks once, and
verifies the cluster. The options apply to each hop. Each hop is verified, soaks and is
completed before the next, and a completed hop cannot be rolled back.
The first failure stops the command. After an interruption the same command resumes.
`

// toFlags name the target of an upgrade through a catalog.
type toFlags struct {
	version, service string
	catalog          CatalogFlags
}

func (t *toFlags) define(f *pflag.FlagSet) {
	f.StringVar(&t.version, "to", "", "upgrade through the catalog to this `VERSION`, or to the newest of a channel such as stable")
	f.StringVar(&t.service, "service", "", "with --to: the `NAME` of a service package in the catalog (default: Theseus itself)")
	t.catalog.Define(f)
	helptext.FlagGroup(f, "for a catalog", "to", "service", "catalog", "trusted-key", "allow-unsigned")
}

// asked reports whether --to names the target. A package on the command line overrides THESEUS_TO.
func (t *toFlags) asked(c *cobra.Command, args []string) (bool, error) {
	named := len(args) > 0 || cli.Typed(c, "file") || cli.Typed(c, "staged")
	switch {
	case named && cli.Typed(c, "to"):
		return false, cli.Usage(c, errors.New("expected --to or a package, not both"))
	case named || t.version == "":
		return false, cli.Without(c, "without --to", "service")
	}
	return true, nil
}

// find opens the catalog and looks up the target.
func (t *toFlags) find(a *cli.App, c *cobra.Command) (*catalog.Catalog, catalog.Item, error) {
	in, err := t.catalog.Open(c.Context(), a)
	if err != nil {
		return nil, catalog.Item{}, err
	}
	target, err := in.FindVersion(cmp.Or(t.service, staging.Product), cmp.Or(t.version, catalog.Stable))
	if err != nil && t.service == "" {
		err = suggestService(err, in.Items())
	}
	return in, target, err
}

// suggestService adds a hint to the error for a missing version of Theseus, if the catalog has services.
func suggestService(err error, items []catalog.Item) error {
	var flags []string
	for _, it := range items {
		if flag := "--service " + it.Name; it.OfServices() && !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	if len(flags) == 0 {
		return err
	}
	return cli.Advise(err, "--to alone means Theseus itself; for a service add "+strings.Join(flags, " or "))
}

// multiHop is one run of `theseus system upgrade --to`.
type multiHop struct {
	guide
	hopPath
	api   *client.Client
	files map[string]*File // by SHA-256
	last  client.Upgrade   // the latest state seen of any hop
}

func upgradeThrough(g guide, t *toFlags) error {
	if len(g.o.Exclude) > 0 {
		return cli.Usage(g.c, errors.New("--exclude cannot be used with --to: a host that misses several versions cannot catch up; start it, remove it, or upgrade one hop at a time with catalog:NAME"))
	}
	return g.app.With(g.c, func(api *client.Client) error {
		in, target, err := t.find(g.app, g.c)
		if err != nil {
			return err
		}
		j := &multiHop{guide: g, api: api, files: map[string]*File{}}
		j.hopPath, err = findPath(g.c.Context(), api, target, in)
		if errors.Is(err, catalog.ErrArrived) { // the last hop may have completed after an earlier command was killed
			j.write(err.Error())
			return j.verify(target)
		}
		if err != nil {
			return err
		}
		if u := j.pending(); u != nil {
			if err := checkHosts(*u, j.o); err != nil {
				return err
			}
		}
		if err := j.checkOptions(); err != nil {
			return cli.Usage(j.c, err)
		}
		if j.o.MaxUnavailable != "" && !target.OfServices() {
			if err := checkObserverWaves(j.c, j.api); err != nil {
				return err
			}
		}
		defer j.closeFiles()
		j.write(j.describe()...)
		if err := j.download(in); err != nil {
			return err
		}
		if !j.yes && !j.app.InTerminal {
			return cli.Usage(j.c, errors.New("cannot prompt without a terminal: confirm the path with --yes or THESEUS_YES=true"))
		}
		if err := j.confirmOrDecline(fmt.Sprintf("Upgrade %s from %s to %s now?", target.Name, j.hops[0].From, target.Version), "nothing was changed"); err != nil {
			return err
		}
		return j.runHops()
	})
}

// checkOptions refuses options that a member would refuse only at the start of some hop.
func (j *multiHop) checkOptions() error {
	if err := checkKind(j.o, j.hops[0].Item); err != nil {
		return err
	}
	for i, h := range j.hops {
		if i == 0 && started(j.pending()) {
			continue
		}
		if err := checkLimit(j.o, j.from, h.Item); err != nil {
			return err
		}
	}
	return nil
}

// commandOn returns a command for the upgrade to a package. It names a package of services, since other teams may have upgrades open.
func commandOn(it catalog.Item, verb string) string {
	if it.OfServices() {
		return kind.PackageCommand(it.Name, verb)
	}
	return kind.PackageCommand("", verb)
}

// describe returns the path and its consequences, for the operator's confirmation.
func (j *multiHop) describe() []string {
	target := j.hops[len(j.hops)-1].Item
	lines := []string{fmt.Sprintf("%s %s -> %s in %s", target.Name, j.hops[0].From, target.Version, model.Counted(len(j.hops), "hop"))}
	for i, h := range j.hops {
		line := fmt.Sprintf("  %d. %s -> %s", i+1, h.From, h.Item.Version)
		if u := j.pending(); i == 0 && u != nil {
			line += " (" + u.Status + "; it will be resumed)"
		}
		lines = append(lines, line)
		for _, stop := range j.stops {
			if stop.Version == h.Item.Version && i < len(j.hops)-1 {
				lines = append(lines, "     required stop: "+stop.String())
			}
		}
		for _, point := range h.OneWay {
			lines = append(lines, "     point of no return: "+point)
		}
	}
	for _, w := range j.warnings {
		lines = append(lines, "warning: "+w)
	}
	switch u := j.pending(); {
	case len(j.hops) == 1 && started(u) && j.completesLast(*u):
		return append(lines, "if the hop is on hold, this command completes the hop, which then cannot be rolled back any more; --hold keeps it on hold")
	case len(j.hops) == 1:
		return lines
	case j.waitsForOperator():
		lines = append(lines, "the command stops after each hop, until you run `"+commandOn(target, "complete")+"` and repeat it")
	case j.o.Soak == nil:
		lines = append(lines, "each hop soaks for 30m before it is completed; --soak changes that")
	}
	return append(lines, "each hop is completed before the next begins, and a completed hop cannot be rolled back")
}

// download fetches and verifies the package of every hop that has yet to start.
func (j *multiHop) download(in *catalog.Catalog) error {
	var peers []model.Peer
	if _, err := j.api.Read(j.c.Context(), "system/consensus/peers", nil, &peers); err != nil {
		return err
	}
	for i, h := range j.hops {
		if i == 0 && started(j.pending()) {
			continue
		}
		err := j.checkPlatforms(h.Item, peers)
		if err == nil {
			j.files[h.Item.SHA256], err = Fetch(j.c.Context(), j.app, in, h.Item)
		}
		if err == nil {
			err = checkRules(h, *j.files[h.Item.SHA256].Item)
		}
		if err != nil {
			j.write("nothing was changed: every package is verified before the first hop")
			return err
		}
		j.write("verified " + h.Item.Reference())
	}
	return nil
}

// checkRules refuses a Theseus hop that the catalog's index allows but the package's own rules forbid. The
// catalog has already compared the rules of services.
func checkRules(h catalog.Hop, packaged catalog.Item) error {
	at := catalog.Position{Theseus: h.From}
	if why := at.Refusal(packaged); why != "" && !at.Runs(packaged) {
		return model.Problemf(model.Refused, "the catalog does not state the upgrade rules of %s, which forbid this hop (%s): build the catalog again", packaged.Reference(), why)
	}
	return nil
}

// checkPlatforms rejects an unsuitable package early. A member would reject it only when its hop is staged.
func (j *multiHop) checkPlatforms(it catalog.Item, peers []model.Peer) error {
	var services []model.Service
	if it.OfServices() && len(it.Platforms) > 0 {
		var err error
		if services, err = j.api.Services(j.c.Context()); err != nil {
			return err
		}
	}
	for _, p := range peers {
		hosts := slices.ContainsFunc(services, func(s model.Service) bool {
			return slices.ContainsFunc(it.Services, func(in catalog.Service) bool { return in.Name == s.Name }) &&
				slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Name == p.Name })
		})
		if (hosts || !it.OfServices()) && p.Platform != "" && !slices.Contains(it.Platforms, p.Platform) {
			return model.Problemf(model.Refused, "%s is built for %s, but host %s has the platform %s: put a package for that platform into the catalog", it.Reference(), strings.Join(it.Platforms, ", "), p.Name, p.Platform)
		}
	}
	return nil
}

func (j *multiHop) closeFiles() {
	for _, f := range j.files {
		if f != nil {
			f.Close()
		}
	}
}
