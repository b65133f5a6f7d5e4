package main

import (
	"context"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// service is the example service on the hosts of the studio's cluster.
type service struct {
	kv            *lab.KV
	adopt         func() error
	patch, oneWay string // packages
}

// openService starts the example service. It is adopted in its first scene.
func (s *studio) openService(ctx context.Context, w *lab.Builder, key string) (err error) {
	var first string
	for archive, build := range map[*string]lab.KVBuild{
		&first:    {Version: "1.0.0"},
		&s.patch:  {Version: "1.0.0", Fields: []string{"timeout: 4m"}},
		&s.oneWay: {Version: "1.1.0", Fields: []string{"rollback: until-last"}},
	} {
		if *archive, err = w.KVPackage(ctx, s.cli, key, build); err != nil {
			return err
		}
	}
	program, err := w.KVProgram(ctx)
	if err != nil {
		return err
	}
	s.adopt = func() error { return s.kv.Adopt(ctx, first, key+".pub") }
	s.kv, err = s.cluster.StartKV(ctx, program, "1.0.0")
	return err
}

var serviceScenes = []scene{
	{name: "reloaded", do: func(_ *studio, p *browser.Page) error { return p.Click("Reload it") }, shows: "live, through", screens: []string{"light"}},
	{name: "services", view: "Services", do: func(s *studio, _ *browser.Page) error { return s.adopt() }, shows: "Restart kv", screens: []string{"light", "dark", "phone"}},
	{name: "service-patch", do: startPatch, shows: "on probation", screens: []string{"light"}},
	{name: "service-idle", do: clickAndConfirm("Complete now"), shows: "The last upgrade was kv", screens: []string{"light"}},
	{name: "service-staged", view: "Upgrade", do: func(s *studio, p *browser.Page) error { return p.Choose(s.oneWay) }, shows: "Nothing blocks the start.", screens: []string{"light"}},
	{name: "service-point", view: "Now", do: startUpgrade("kv 1.1.0", "1s"), shows: "Pass the point of no return", screens: []string{"light", "dark", "phone"}},
	{name: "service-history", do: passPoint, shows: "The point of no return was passed", screens: []string{"light"}},
}

// startPatch starts a patch: an upgrade to different files with the same version.
func startPatch(s *studio, p *browser.Page) error {
	return inSequence(
		func() error { return p.Visit("Upgrade") },
		func() error { return p.Choose(s.patch) },
		func() error { return startUpgrade("kv 1.0.0", "3s")(s, p) },
	)
}

func passPoint(s *studio, p *browser.Page) error {
	return inSequence(
		func() error { return clickAndConfirm("Pass the point of no return")(s, p) },
		func() error { return p.Await("The last upgrade was kv 1.0.0 → 1.1.0") },
		func() error { return p.Visit("History") },
	)
}
