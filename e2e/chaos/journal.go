package main

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// journal remembers who is harmed just now, and what was done.
type journal struct {
	mu      sync.Mutex           // guards the fields below
	targets map[string]bool      // members that may be dead by our doing
	down    map[string]time.Time // since when a member cannot answer by our doing
	notes   []string             // what was done, for whoever reads the logs
	said    string               // the last of them
}

// harm notes that m does not answer by our doing.
func (j *journal) harm(m *lab.Member, what string) {
	j.target(m)
	j.note("%s: %s", m.Name, what)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.down[m.Name] = time.Now()
}

// target notes that m may be dead by our doing from now on.
func (j *journal) target(m *lab.Member) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.targets[m.Name] = true
}

// mend notes that m may answer again from now on. It is called before m can: what the
// others do as soon as it answers is right.
func (j *journal) mend(m *lab.Member) {
	j.note("%s: healed", m.Name)
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.down, m.Name)
}

func (j *journal) harmed(name string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.targets[name]
}

// downFor are the members that at a time had been harmed for more than d.
func (j *journal) downFor(d time.Duration, at time.Time) (names []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for name, since := range j.down {
		if at.Sub(since) > d {
			names = append(names, name)
		}
	}
	return names
}

// note remembers what happened, for run.txt; the same again only once.
func (j *journal) note(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	line := fmt.Sprintf(format, args...)
	if line != j.said {
		j.notes = append(j.notes, time.Now().UTC().Format("15:04:05.000 ")+line)
	}
	j.said = line
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.notes, "\n")
}
