package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/pack"
)

// buildForHosts builds a package of the updates that the hosts in the file list need.
func buildForHosts(ctx context.Context, a *cli.App, out, list, sources string, o pack.Options) error {
	if err := pack.CheckDebsOptions(out, o); err != nil {
		return model.Problemf(model.Refused, "build the package: %v", err)
	}
	text, err := textfile.ReadFile(list, 256<<20)
	if err != nil {
		return fmt.Errorf("read the hosts: %w", err)
	}
	hosts, err := parseHosts(text)
	if err != nil {
		return model.Problemf(model.Refused, "%s is not a list of hosts (%v): write it with `theseus host list -o json`", list, err)
	}
	dir, err := os.MkdirTemp("", "theseus-debs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o711); err != nil { // for root, apt downloads as a user of its own
		return err
	}
	g := apt.Gatherer{Dir: dir, Sources: sources, Tell: func(text string) { a.Tell(nil, "%s", text) }}
	debs, err := g.Gather(ctx, hosts)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return model.Problemf(model.Refused, "build the package: %v", err)
	}
	return pack.BuildDebs(ctx, out, debs, o)
}

// parseHosts also takes the lists of several clusters in a row, and single hosts as jq selects them.
func parseHosts(text []byte) (all []model.Host, err error) {
	for values := json.NewDecoder(bytes.NewReader(text)); ; {
		var value json.RawMessage
		if err := values.Decode(&value); err == io.EOF {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if value[0] == '{' {
			value = fmt.Appendf(nil, "[%s]", value)
		}
		var hosts []model.Host
		if err := json.Unmarshal(value, &hosts); err != nil {
			return nil, err
		}
		for _, h := range hosts {
			if h.Name == "" {
				return nil, fmt.Errorf("entry %d has no Name", len(all)+1)
			}
			all = append(all, h)
		}
	}
}
