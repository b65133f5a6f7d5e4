package main

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// journal records the active faults and a log of actions.
type journal struct {
	mu       sync.Mutex           // guards the fields below
	targets  map[string]bool      // members that an injected fault may have killed
	down     map[string]time.Time // when an injected fault took each member down
	notes    []string             // log of actions
	lastNote string               // the last of them
}

// markDown records that an injected fault has taken m down.
func (j *journal) markDown(m *lab.Member, what string) {
	j.target(m)
	j.note("%s: %s", m.Name, what)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.down[m.Name] = time.Now()
}

// target records that an injected fault may kill m from now on.
func (j *journal) target(m *lab.Member) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.targets[m.Name] = true
}

// markUp records that m may be up again. Call it before the fault is removed, because the others may react as
// soon as m responds.
func (j *journal) markUp(m *lab.Member) {
	j.note("%s: healed", m.Name)
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.down, m.Name)
}

func (j *journal) targeted(name string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.targets[name]
}

// downFor returns the members that had been down for more than d at a given time.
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

// note adds a line to run.txt, unless it repeats the last one.
func (j *journal) note(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	line := fmt.Sprintf(format, args...)
	if line != j.lastNote {
		j.notes = append(j.notes, time.Now().UTC().Format("15:04:05.000 ")+line)
	}
	j.lastNote = line
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.notes, "\n")
}
