package run

import (
	"io"
	"sync"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
)

// The code in live*.go draws the progress of an upgrade on the last lines of a terminal, once a second.
// It changes no terminal mode, so nothing has to be restored when the process ends.

// Screen is the live display of an upgrade.
type Screen struct {
	size  func() (columns, rows int)
	quit  chan struct{}
	ended sync.WaitGroup

	mu     sync.Mutex // the ticker also draws
	region region
	scene  scene
	seen   bool
}

// OpenScreen starts a screen below the terminal's current output. The caller must close it.
func OpenScreen(out io.Writer, colour bool, size func() (columns, rows int)) *Screen {
	s := &Screen{size: size, quit: make(chan struct{}), region: region{out: out}, scene: scene{colour: colour}}
	s.ended.Go(s.tick)
	return s
}

// tick redraws the screen to update the times.
func (s *Screen) tick() {
	every := time.NewTicker(time.Second)
	defer every.Stop()
	for {
		select {
		case <-every.C:
			s.change(func() {})
		case <-s.quit:
			return
		}
	}
}

// Wording holds the texts in which a kind of run differs from an upgrade. Each is optional.
type Wording struct {
	Title      string
	Member     string            // the heading of the first column
	Step, Work map[string]string // by the name of the member
}

// See shows a state, its new transcript lines and further facts.
func (s *Screen) See(u client.Upgrade, words Wording, fresh []string, facts []Fact) {
	s.change(func() {
		s.scene.upgrade, s.scene.facts, s.scene.silent, s.seen = u, facts, time.Time{}, true
		s.scene.words = words
		s.scene.lines = append(s.scene.lines, fresh...)
	})
}

// Await shows what the command is waiting for while there is no upgrade yet.
func (s *Screen) Await(what string) {
	s.change(func() { s.scene.facts, s.seen = []Fact{{Name: "waits for", Text: what}}, true })
}

// Lost shows why no member responds, if the outage lasts.
func (s *Screen) Lost(why string) {
	s.change(func() {
		if s.scene.why, s.seen = why, true; s.scene.silent.IsZero() {
			s.scene.silent = time.Now()
		}
	})
}

func (s *Screen) change(how func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	how()
	if !s.seen {
		return
	}
	columns, rows := s.size()
	s.region.draw(s.scene.picture(time.Now(), columns, rows), columns)
}

// Close replaces the live display with the full transcript and the members' last state.
func (s *Screen) Close(to io.Writer) {
	close(s.quit)
	s.ended.Wait()
	columns, _ := s.size()
	s.region.clear(columns)
	for _, line := range s.scene.lines {
		io.WriteString(to, table.Printable(clock(line))+"\n")
	}
	if len(s.scene.upgrade.Nodes) > 0 && !s.scene.upgrade.Over() { // the summary of an ended run has its own table
		for _, line := range s.scene.members(time.Now(), len(s.scene.upgrade.Nodes)) {
			io.WriteString(to, s.scene.paint(line, columns)+"\n")
		}
	}
}
