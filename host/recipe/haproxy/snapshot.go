package haproxy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// snapshot is the state of HAProxy at the start of the client checks.
type snapshot struct {
	rows []statsRow
	info statsRow // the answer to show info
	// reloaded is set if the process is too young to have checked each server.
	reloaded bool
}

// settleLimit is how long the client checks wait for HAProxy's first checks of its servers.
const settleLimit = 3 * time.Second

// readSettled waits a moment for the first checks of a new process. It gives up if a further reload has replaced that process.
func readSettled(ctx context.Context, in *driver.Instance, c config) (s snapshot, err error) {
	began := time.Now()
	var firstPID string
	for {
		if s, err = readSnapshot(ctx, in, c); err != nil {
			return s, err
		}
		if firstPID == "" {
			firstPID = s.info["Pid"]
		}
		s.reloaded = s.info["Pid"] != firstPID
		settled := !slices.ContainsFunc(s.rows, statsRow.unchecked)
		if settled || s.reloaded || time.Since(began) >= settleLimit {
			return s, nil
		}
		if err := sleep.OrErr(ctx, 200*time.Millisecond); err != nil {
			return s, err
		}
	}
}

func readSnapshot(ctx context.Context, in *driver.Instance, c config) (snapshot, error) {
	stats, err := ask(ctx, in, c, "show stat")
	if err != nil {
		return snapshot{}, err
	}
	info, err := ask(ctx, in, c, "show info")
	return parseSnapshot(stats, info), err
}

func parseSnapshot(stats, info string) snapshot {
	s := snapshot{rows: parseStats(stats), info: statsRow{}}
	for line := range strings.Lines(info) {
		key, value, _ := strings.Cut(line, ":")
		s.info[key] = strings.TrimSpace(value)
	}
	return s
}

func (s snapshot) backEnd(name string) backEnd {
	b := backEnd{name: name, reloaded: s.reloaded}
	for _, row := range s.rows {
		if row["type"] == serverRow && row["pxname"] == name {
			b.servers = append(b.servers, row)
		}
	}
	return b
}

// isFull reports whether the process or a front end has as many connections as its maxconn allows.
func (s snapshot) isFull(front string) bool {
	if limit := s.info.number("Maxconn"); limit > 0 && s.info.number("CurrConns") >= limit {
		return true
	}
	return slices.ContainsFunc(s.rows, func(row statsRow) bool {
		limit := row.number("slim")
		return row["type"] == frontEndRow && row["pxname"] == front && limit > 0 && row.number("scur") >= limit
	})
}

// unlessFull replaces the attempt at a full front end, which would leave the connection in the kernel's queue without a word.
func (s snapshot) unlessFull(front string, a driver.Attempt) driver.Attempt {
	if a.Try == nil || !s.isFull(front) {
		return a
	}
	a.Try = func(context.Context) error {
		return driver.Full(fmt.Errorf("HAProxy has reached its maxconn for '%s'", front))
	}
	return a
}
