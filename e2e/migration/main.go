// Command migration is the migration in the end-to-end tests' packages. It converts items, which
// are profile params, to their new form.
//
// Its file name selects deliberate failures. item-form-2 fails twice, at 30% and at 60% of the
// items, each time between a write and its checkpoint. With "wait" in the name, it blocks at 80%
// until it is killed, so that a test can act during the migration on a machine of any speed.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	c, err := newClient()
	if err != nil {
		return err
	}
	switch strings.Join(args, " ") {
	case "run":
		return move(c, forward())
	case "undo":
		return move(c, backward())
	case "estimate":
		return estimate(c)
	case "check":
		return check(c)
	}
	return fmt.Errorf("want run, undo, estimate or check, not %q", args)
}

// move converts every item in the given direction, starting at the checkpoint.
func move(c *client, direction direction) error {
	at, err := begin(c)
	if err != nil {
		return err
	}
	fails, err := failsAt(at.total)
	if err != nil {
		return err
	}
	in := bufio.NewReader(os.Stdin)
	waitAt := at.total * 8 / 10
	waits := strings.Contains(os.Getenv("THESEUS_MIGRATION"), "wait") && at.done < waitAt
	for {
		passed, conflicts, err := c.movePage(at.name, direction)
		if conflicts > 0 {
			fmt.Printf("log %d write conflicts on items after %q\n", conflicts, at.name)
		}
		if err != nil || passed.items == 0 && passed.last == "" {
			return err
		}
		if at.done += passed.items; fails > 0 && at.done >= fails {
			return fmt.Errorf("fails on purpose after %d of %d items", at.done, at.total)
		}
		at.name = passed.last
		if err := at.reportProgress(in); err != nil {
			return err
		}
		if waits && at.done >= waitAt {
			line, err := in.ReadString('\n') // the member sends nothing until the next checkpoint
			return errors.Join(fmt.Errorf("wait to be stopped: unexpected input %q", line), err)
		}
	}
}

// begin returns this attempt's starting point. The first attempt counts the items.
func begin(c *client) (at checkpoint, err error) {
	if token := os.Getenv("THESEUS_CHECKPOINT"); token != "" {
		return parseCheckpoint(token)
	}
	err = c.each(func(p page) { at.total += p.items })
	fmt.Printf("log found %d items\n", at.total)
	return at, err
}

// failsAt returns the number of items after which this attempt fails on purpose, or 0.
func failsAt(total int) (int, error) {
	_, times, _ := cutLast(os.Getenv("THESEUS_MIGRATION"), "-")
	limit, err := strconv.Atoi(times)
	if err != nil {
		return 0, fmt.Errorf("parse the failure count in the migration's name: %w", err)
	}
	attempt, err := strconv.Atoi(os.Getenv("THESEUS_ATTEMPT"))
	if err != nil || attempt > limit {
		return 0, err
	}
	return total * 3 * attempt / 10, nil
}

// estimate prints the number of items to convert, and of writes.
func estimate(c *client) error {
	items, commits := 0, 0
	err := c.each(func(p page) {
		if items += p.old; p.old > 0 {
			commits++
		}
	})
	if err == nil {
		fmt.Printf("estimate %d %d\n", items, commits)
	}
	return err
}

// check returns an error if any item has the old form.
func check(c *client) error {
	left := 0
	if err := c.each(func(p page) { left += p.old }); err != nil {
		return err
	}
	if left > 0 {
		return fmt.Errorf("%d items have the old form", left)
	}
	return nil
}

// checkpoint records progress: all profiles up to name are converted.
type checkpoint struct {
	done, total int
	name        string
}

// reportProgress reports the checkpoint and waits until it is stored.
func (c checkpoint) reportProgress(in *bufio.Reader) error {
	fmt.Printf("checkpoint %d %d %d/%d/%s\n", c.done, c.total, c.done, c.total, c.name)
	line, err := in.ReadString('\n')
	if err != nil {
		return fmt.Errorf("wait for the checkpoint to be recorded: %w", err)
	}
	if strings.TrimSpace(line) != "go" {
		return fmt.Errorf("wait for the checkpoint to be recorded: unexpected answer %q", line)
	}
	return nil
}

func parseCheckpoint(token string) (c checkpoint, err error) {
	parts := strings.SplitN(token, "/", 3)
	if len(parts) != 3 {
		return c, fmt.Errorf("invalid checkpoint %q", token)
	}
	var totalErr error
	c.done, err = strconv.Atoi(parts[0])
	c.total, totalErr = strconv.Atoi(parts[1])
	c.name = parts[2]
	return c, errors.Join(err, totalErr)
}

func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}
