package main

import (
	"fmt"
	"path/filepath"

	"github.com/theseusd/theseus/e2e/browser"
)

// scene is one state of the dashboard. Actions are performed on the screen with the light theme; the other
// screens show the same view.
type scene struct {
	name    string
	view    string // the view to open; empty if it is already open
	do      func(s *studio, p *browser.Page) error
	shows   string // the pictures are taken once this text appears
	screens []string
}

var scenes = []scene{
	{name: "idle", view: "Now", shows: "All 3 members run 1.0.0", screens: []string{"light", "dark"}},
	{name: "staged", view: "Upgrade", do: func(s *studio, p *browser.Page) error { return p.Choose(s.bad) }, shows: "Nothing blocks the start.", screens: []string{"light"}},
	{name: "failed", view: "Now", do: startUpgrade("1.0.1", "10s"), shows: "requests failed\n", screens: []string{"light", "dark", "phone"}}, // all members have a result
	{name: "question", view: "Now", do: func(_ *studio, p *browser.Page) error { return p.Click("Unstage 1.0.1") }, shows: "Cannot be undone", screens: []string{"light"}},
	{name: "reverted", do: rollBack, shows: "was rolled back to 1.0.0", screens: []string{"light"}},
	{name: "rolling", do: rollOut, shows: "Upgrading 1.0.0 → 1.1.0", screens: []string{"light", "dark", "phone"}},
	{name: "handover", view: "Now", shows: "leadership, n1 → ", screens: []string{"light", "dark"}},
	{name: "soaking", view: "Now", shows: "Complete now", screens: []string{"light"}},
	{name: "finished", view: "Now", do: clickAndConfirm("Complete now"), shows: "The last upgrade was", screens: []string{"light", "phone"}},
	{name: "history", view: "History", shows: "Export as JSON", screens: []string{"light", "dark", "phone"}},
	{name: "hosts", view: "Hosts", shows: "not enabled", screens: []string{"light", "phone"}},
	{name: "jobs", view: "Jobs", do: clickAndConfirm("Run a job"), shows: "asked for by admin", screens: []string{"light"}},
	{name: "members", view: "Members", shows: "Make leader", screens: []string{"light"}},
	{name: "backups", view: "Backups", shows: "auto-", screens: []string{"light"}},
}

// play brings the dashboard into a state, and takes pictures of it.
func (s *studio) play(one scene) error {
	p := s.screens["light"]
	if one.view != "" {
		if err := p.Visit(one.view); err != nil {
			return err
		}
	}
	if one.do != nil {
		if err := one.do(s, p); err != nil {
			return err
		}
	}
	for _, screen := range one.screens {
		p := s.screens[screen]
		if screen != "light" && one.view != "" {
			if err := p.Visit(one.view); err != nil {
				return err
			}
		}
		if err := p.Await(one.shows); err != nil {
			return err
		}
		if err := p.Picture(filepath.Join(s.out, fmt.Sprintf("%s-%s.png", one.name, screen))); err != nil {
			return err
		}
	}
	return nil
}

// startUpgrade returns an action that starts the staged upgrade and opens the Now view.
func startUpgrade(version, probation string) func(*studio, *browser.Page) error {
	return func(_ *studio, p *browser.Page) error {
		start := "Start the upgrade to " + version
		return inSequence(
			func() error { return p.Visit("Upgrade") },
			func() error { return p.Click(start) },
			func() error { return p.Type("probation", probation) },
			func() error { return p.Click(start) },
			func() error { return p.Visit("Now") },
		)
	}
}

// clickAndConfirm returns an action that clicks a button and confirms the dialog.
func clickAndConfirm(button string) func(*studio, *browser.Page) error {
	return func(_ *studio, p *browser.Page) error {
		if err := p.Click(button); err != nil {
			return err
		}
		return p.Click(button)
	}
}

// rollBack confirms the open dialog, starts the good build, and rolls it back after the first member.
func rollBack(s *studio, p *browser.Page) error {
	return inSequence(
		func() error { return p.Click("Unstage 1.0.1") },
		func() error { return p.Visit("Upgrade") },
		func() error { return p.Choose(s.good) },
		func() error { return p.Await("Nothing blocks the start.") },
		func() error { return startUpgrade("1.1.0", "8s")(s, p) },
		func() error { return p.Await("n2 runs 1.1.0 on probation") },
		func() error { return clickAndConfirm("Roll back to 1.0.0")(s, p) },
	)
}

// rollOut upgrades until the second member is on probation.
func rollOut(s *studio, p *browser.Page) error {
	return inSequence(
		func() error { return startUpgrade("1.1.0", "8s")(s, p) },
		func() error { return s.screens["dark"].Visit("Now") },
		func() error { return s.screens["phone"].Visit("Now") },
		func() error { return p.Await("n3 runs 1.1.0 on probation") },
	)
}

func inSequence(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
