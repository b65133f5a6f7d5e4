package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// fillWithProfiles fills a new cluster with profiles by restoring an edited backup. Creating them one by one would take
// minutes.
func (b *bench) fillWithProfiles(ctx context.Context, c *lab.Cluster, profiles int) error {
	m := c.Members[0]
	file := filepath.Join(b.dir, fmt.Sprintf("backup-%d", profiles))
	defer os.Remove(file)
	if _, err := c.CLI(ctx, m, "backup", "create", "--to", file); err != nil {
		return err
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if raw, err = backupWithProfiles(raw, profiles); err != nil {
		return err
	}
	if err := os.WriteFile(file, raw, 0o600); err != nil {
		return err
	}
	if _, err := c.CLI(ctx, m, "backup", "restore", "--yes", file); err != nil {
		return err
	}
	if err := c.LogIn(ctx, m); err != nil { // a restore ends all sessions
		return err
	}
	return restart(ctx, m) // keep the restore's cost out of the measurement
}

func restart(ctx context.Context, m *lab.Member) error {
	if err := m.Kill(ctx); err != nil {
		return err
	}
	if err := m.Start(); err != nil {
		return err
	}
	return m.AwaitReady(ctx)
}

// backupWithProfiles adds profiles to a backup that has none. A backup is JSON lines: a header, the sorted records, and
// a trailer.
func backupWithProfiles(backup []byte, profiles int) ([]byte, error) {
	lines := bytes.SplitAfter(bytes.TrimSuffix(backup, []byte("\n")), []byte("\n"))
	if len(lines) < 2 {
		return nil, errors.New("the backup has no lines")
	}
	var out bytes.Buffer
	records := len(lines) - 2 + profiles
	for i, line := range lines[:len(lines)-1] {
		if bytes.HasPrefix(line, []byte(`{"bucket":"profiles"`)) {
			return nil, errors.New("the backup has profiles already")
		}
		if i > 0 && profiles > 0 && !bytes.HasPrefix(line, []byte(`{"bucket":"history"`)) {
			if err := writeProfiles(&out, profiles); err != nil {
				return nil, err
			}
			profiles = 0
		}
		out.Write(line)
	}
	sum := sha256.Sum256(out.Bytes())
	fmt.Fprintf(&out, `{"records":%d,"sha256":%q}`+"\n", records, hex.EncodeToString(sum[:]))
	return out.Bytes(), nil
}

func writeProfiles(out *bytes.Buffer, n int) error {
	lines := json.NewEncoder(out)
	for i := range n {
		p := model.Profile{Name: fmt.Sprintf("machine-%06d", i), Params: map[string]any{
			"address": fmt.Sprintf("10.%d.%d.%d", i>>16&255, i>>8&255, i&255), "rack": i / 40, "disks": []string{"sda", "sdb"}}}
		p.Fill()
		line := struct {
			Bucket string        `json:"bucket"`
			Key    []byte        `json:"key"`
			Value  model.Profile `json:"value"`
		}{"profiles", []byte(p.Name), p}
		if err := lines.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

// selfChecks returns a member's self-check processes.
func selfChecks(m *lab.Member) (some []lab.Process, err error) {
	all, err := lab.ProcessesIn(m.Dir)
	for _, p := range all {
		if len(p.Args) > 1 && strings.HasPrefix(p.Args[1], "self-check") {
			some = append(some, p)
		}
	}
	return some, err
}
