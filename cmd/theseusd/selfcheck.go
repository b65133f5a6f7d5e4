package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// selfCheckCommand returns the trial run, which the running version calls to check that this binary can read
// the member's flags and state. It prints a binary.SelfCheckReport and changes only the given copy of the records.
func selfCheckCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "self-check --records FILE... [--commands FILE...] -- DAEMON FLAGS", Hidden: true,
		Short: "Test this binary with a copy of a member's state", SilenceUsage: true, SilenceErrors: true,
	}
	var t trial
	c.Flags().StringArrayVar(&t.records, "records", nil, "copy of the member's records; may be repeated")
	c.Flags().StringArrayVar(&t.commands, "commands", nil, "commands to apply to a copy; files are paired with --records starting from the last")
	c.Flags().Int("report", binary.SelfCheckVersion, "highest version of the report that the caller reads") // each caller passes it
	c.RunE = func(c *cobra.Command, args []string) error { return t.run(c.OutOrStdout(), args) }
	return c
}

// trial holds the arguments of a self-check.
type trial struct {
	records  []string
	commands []string // files of commands to apply; they are paired with the last entries of records
}

// trialBallast is the GC ballast for a self-check, which allocates a few MiB and exits.
const trialBallast = 16 << 20

func (t trial) run(w io.Writer, args []string) error {
	spare := make([]byte, trialBallast)
	defer runtime.KeepAlive(spare)
	var image string
	var hashed errgroup.Group // hash concurrently
	hashed.Go(func() (err error) {
		image, err = binary.SelfCheckImage()
		return err
	})
	var err error
	r := binary.SelfCheckReport{V: binary.SelfCheckVersion, Version: version, Platform: platform()}
	if r.Capabilities, err = binary.EffectiveCapabilities(); err != nil {
		return err
	}
	if conf, err := config.Read(args); err != nil {
		r.Findings = append(r.Findings, fmt.Sprintf("theseusd %s does not accept this member's settings: %v", version, err))
	} else {
		if err := certificateFiles(conf).Check(); err != nil {
			r.Findings = append(r.Findings, fmt.Sprintf("theseusd %s cannot serve the configured API certificate: %v", version, err))
		}
		r.Findings = append(r.Findings, tryListening(conf)...)
	}
	reports := tryAll(t.copies(), r)
	if err := hashed.Wait(); err != nil {
		return err
	}
	for _, of := range reports {
		of.Image = image
		if err := json.NewEncoder(w).Encode(of); err != nil {
			return err
		}
	}
	return nil
}

// tryAll tries the copies concurrently. It returns one report per copy, each based on common.
func tryAll(copies []trialCopy, common binary.SelfCheckReport) []binary.SelfCheckReport {
	reports := make([]binary.SelfCheckReport, len(copies))
	var trying sync.WaitGroup
	for i, one := range copies {
		trying.Go(func() {
			r := common
			r.Findings = slices.Clone(common.Findings)
			if err := one.try(&r); err != nil {
				r.Findings = append(r.Findings, fmt.Sprintf("theseusd %s cannot use this member's records: %v", version, err))
			}
			reports[i] = r
		})
	}
	trying.Wait()
	return reports
}

// trialCopy is a copy of the records, and an optional file of commands to apply to it.
type trialCopy struct{ records, commands string }

// copies returns the copies to try, in order.
func (t trial) copies() (all []trialCopy) {
	if len(t.records) == 0 {
		return []trialCopy{{}} // try reports the missing argument
	}
	plain := max(0, len(t.records)-len(t.commands))
	for i, records := range t.records {
		one := trialCopy{records: records}
		if i >= plain {
			one.commands = t.commands[i-plain]
		}
		all = append(all, one)
	}
	return all
}

// try reads every record of the copy and applies one command of every type. If it was given commands, it
// applies those instead, and then reads every record.
func (t trialCopy) try(r *binary.SelfCheckReport) error {
	c, err := replay.Open(t.records)
	if err != nil {
		return err
	}
	defer c.Close()
	if t.commands != "" {
		if err := t.replay(c, r); err != nil {
			return err
		}
		return checkRecords(c)
	}
	if err := checkRecords(c); err != nil {
		return err
	}
	if err := c.Try(); err != nil {
		return err
	}
	r.Digest, err = c.Digest()
	return err
}

// checkRecords reads every record. It refuses a rolling upgrade from a release that this build does not work with.
func checkRecords(c *replay.Copy) error {
	if err := c.Check(); err != nil {
		return err
	}
	r, err := fsm.Find(c, (*fsm.View).Recorded, "")
	if err != nil || r.Cluster == "" {
		return err
	}
	return fsm.Recent("the cluster", r.Level)
}

func (t trialCopy) replay(c *replay.Copy, r *binary.SelfCheckReport) error {
	commands, err := replay.ReadCommands(t.commands)
	if err != nil {
		return err
	}
	done, err := c.Replay(commands)
	if err != nil {
		return fmt.Errorf("apply: %w", err)
	}
	r.Replayed, r.Digest, r.Tried, r.Steps = done.Count, done.Digest, done.Tried, done.Steps
	return nil
}

// tryListening tries to bind the ports. A port in use is expected: the running daemon holds it.
func tryListening(c config.Config) []string {
	var found []string
	for _, port := range []struct{ flag, address string }{{"--listen", c.Listen}, {"--raft-listen", c.RaftListen}} {
		l, err := net.Listen("tcp", port.address)
		if err == nil {
			err = l.Close()
		}
		if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
			found = append(found, fmt.Sprintf("theseusd %s cannot listen for %s: %v", version, port.flag, err))
		}
	}
	return found
}
