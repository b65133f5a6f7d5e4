package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// A year has so many releases of each of so many services.
const (
	yearServices = 5
	yearReleases = 200
)

// year times what people read, after one release of each service and after a year's releases.
func year(ctx context.Context, b *bench) error {
	return b.withPlan(ctx, lab.Plan{Size: 1, Prepare: lab.WithServices}, func(c *lab.Cluster) error {
		var services []lab.ShellService
		for i := range yearServices {
			s := lab.ShellService{Name: fmt.Sprint("app", i), Fields: "start: \"true\"\nstop: \"true\"\nhealthy: \"true\"\n"}
			if err := s.Adopt(ctx, c); err != nil {
				return err
			}
			services = append(services, s)
		}
		made := 0
		for _, releases := range []int{1, yearReleases} {
			for ; made < releases; made++ {
				if err := releaseAll(ctx, c, services, fmt.Sprint("1.0.", made+1)); err != nil {
					return err
				}
			}
			if err := awaitRows(ctx, c, releases*yearServices); err != nil {
				return err
			}
			t := table{title: fmt.Sprintf("one member after %d releases, medians of %d", releases*yearServices, serviceRounds)}
			if err := errors.Join(timeReads(ctx, c, &t), timePages(ctx, c, &t, fmt.Sprint("1.0.", releases))); err != nil {
				return err
			}
			t.print(b)
		}
		return nil
	})
}

func releaseAll(ctx context.Context, c *lab.Cluster, services []lab.ShellService, version string) error {
	var all errgroup.Group
	for _, s := range services {
		file, err := s.Build(ctx, c, version)
		if err != nil {
			return errors.Join(err, all.Wait())
		}
		all.Go(func() error {
			_, err := c.CLI(ctx, c.Members[0], "system", "upgrade", file, "--probation", "0s", "--soak", "0s")
			return errors.Join(err, os.Remove(file))
		})
	}
	return all.Wait()
}

// awaitRows waits until the history has a row for every release.
func awaitRows(ctx context.Context, c *lab.Cluster, releases int) error {
	return lab.Until(ctx, "a row for every release", func() (bool, error) {
		out, err := c.CLI(ctx, c.Members[0], "system", "upgrade", "history", "--since", "365d", "-o", "table")
		if rows := strings.Count(out, "\n") - 1; err == nil && rows != releases {
			err = fmt.Errorf("it has %d of %d", rows, releases)
		}
		return err == nil, err
	})
}

// addMedian adds the median time of do.
func (t *table) addMedian(what string, do func() error) error {
	var times []float64
	for range serviceRounds {
		took, err := seconds(do)
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		times = append(times, 1000*took)
	}
	t.aim(what, "%.0f ms", median(times, itself), 1000)
	return nil
}

func timeReads(ctx context.Context, c *lab.Cluster, t *table) (err error) {
	for _, command := range []string{"status", "system upgrade status app0", "system upgrade history",
		"system upgrade history app0", "system upgrade history --since 365d"} {
		err = errors.Join(err, t.addMedian(command, func() error {
			_, err := c.CLI(ctx, c.Members[0], append(strings.Fields(command), "-o", "table")...)
			return err
		}))
	}
	return err
}

// timePages times the loading of two views of the dashboard, until they show the newest version.
func timePages(ctx context.Context, c *lab.Cluster, t *table, version string) error {
	password, err := os.ReadFile(c.Members[0].Data() + "/admin-password")
	if err != nil {
		return err
	}
	chromium, err := browser.Start(ctx)
	if err != nil {
		return err
	}
	defer chromium.Close()
	page, err := chromium.Open(c.Members[0].Endpoint()+"/", browser.Desk)
	if err != nil {
		return err
	}
	defer page.Close()
	if err := errors.Join(page.Type("user", "admin"), page.Type("password", strings.TrimSpace(string(password))), page.Click("Log in")); err != nil {
		return err
	}
	for _, view := range []string{"Services", "History"} {
		if err := page.Visit(view); err != nil {
			return err
		}
		err := t.addMedian("the dashboard's "+view, func() error { return errors.Join(page.Reload(), page.Await(version)) })
		if err != nil {
			return err
		}
	}
	return nil
}
