package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/staging/catalog"
)

// checkKind refuses the options that are not for the kind of a package.
func checkKind(o client.RunOptions, it catalog.Item) error {
	noun := option.SelfUpgrade
	if it.OfServices() {
		noun = option.ServiceUpgrade
	}
	for _, name := range o.Names() {
		option := option.Named(name)
		if why, remedy := option.Refusal(noun); why != "" {
			return fmt.Errorf("--%s has no effect: %s: %s", option.Flag, why, remedy)
		}
	}
	return nil
}

// checkLimit refuses a --max-unavailable above that of the package's manifest.
func checkLimit(o client.RunOptions, at catalog.Position, it catalog.Item) error {
	if why := at.RaisesLimit(it, o.MaxUnavailable); why != "" {
		return fmt.Errorf("--max-unavailable %s is too high, because %s: give a lower value, or omit it", o.MaxUnavailable, why)
	}
	return nil
}

// checkObserverWaves refuses --max-unavailable for Theseus itself, unless the cluster has several observers.
func checkObserverWaves(c *cobra.Command, api *client.Client) error {
	var peers []model.Peer
	if _, err := api.Read(c.Context(), "system/consensus/peers", nil, &peers); err != nil {
		return err
	}
	observers := 0
	for _, p := range peers {
		if p.Observer {
			observers++
		}
	}
	if observers < 2 {
		return cli.Usage(c, errors.New("--max-unavailable lets only observers restart together, and the cluster has fewer than two: leave it out"))
	}
	return nil
}

// checkBeforeUpload refuses options that a member would refuse only after it has staged the
// package. A stream can be read only once, so its options are left to the member.
func checkBeforeUpload(c *cobra.Command, api *client.Client, in *File, o client.RunOptions) error {
	byKind := func(name string) bool { return option.Named(name).RecordedInMore() }
	dependsOnPackage := o.Mode == model.ModeBackground || slices.ContainsFunc(o.Names(), byKind)
	if in.File == nil || !dependsOnPackage {
		return nil
	}
	it, migrates, err := servicesIn(c.Context(), in)
	if err != nil {
		return c.Context().Err() // let the member report the problem with the package
	}
	if err := checkKind(o, it); err != nil {
		return cli.Usage(c, err)
	}
	if it.OfServices() && o.Mode == model.ModeBackground && !migrates {
		return cli.Usage(c, errors.New("--mode background has no effect on a service without a migration of the phase migrate: "+
			"leave it out; --hold makes the completion wait for you"))
	}
	if o.MaxUnavailable == "" {
		return nil
	}
	if !it.OfServices() {
		return checkObserverWaves(c, api)
	}
	at, err := position(c.Context(), api, it)
	if err != nil {
		return err
	}
	if err := checkLimit(o, at, it); err != nil {
		return cli.Usage(c, err)
	}
	return nil
}

// servicesIn returns a catalog item that lists a package's services and their limits. It leaves checking the
// signature to the members.
func servicesIn(ctx context.Context, in *File) (it catalog.Item, migrates bool, err error) {
	p, err := staging.OpenContext(ctx, in.File, in.Size, archivefile.DefaultLimits())
	if err != nil {
		return it, false, err
	}
	proof, err := p.Proof()
	if err != nil {
		return it, false, err
	}
	facts, err := proof.Verify(staging.Trust{AllowUnsigned: true})
	for _, b := range facts.Services {
		it.Services = append(it.Services, catalog.Service{Name: b.Name, Version: b.Version, MaxUnavailable: b.MaxUnavailable})
	}
	migrates = slices.ContainsFunc(facts.Migrations, func(m model.Migration) bool { return m.Phase == model.Migrate })
	return it, migrates, err
}
