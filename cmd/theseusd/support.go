package main

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/theseusd/theseus/api"
	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
)

// saveLog keeps the recent log in the data directory, where the next process finds it.
func (d *daemon) saveLog(context.Context) error {
	d.tail.Persist(d.conf.DataDir, version)
	return nil
}

// Report describes this member for a support bundle.
func (d *daemon) Report() api.MemberReport {
	raft := d.node.State()
	r := api.MemberReport{Version: version, Image: d.self.Image, Platform: d.self.Platform, Go: runtime.Version(), Clock: model.Stamp(time.Now()),
		Raft:   api.RaftState{Term: raft.Term, Last: raft.Last, Committed: raft.Committed, Applied: raft.Applied, Leader: raft.Leader},
		Issues: append([]string{}, d.Issues()...), Settings: d.conf.Shown()}
	r.Settings["log-level"] = strings.ToLower(d.level.Level().String()) // a reload may have changed the log level
	size, err := store.SizeOf(d.conf.DataDir)
	r.DiskFree = int64(size.Free)
	for _, err := range []error{d.store.Fault(), err} {
		if err != nil {
			r.Issues = append(r.Issues, err.Error())
		}
	}
	return r
}

// Secrets returns the secrets in the configuration and in the files that it names.
func (d *daemon) Secrets() []string {
	tokens := []string{d.conf.JoinToken}
	for _, path := range []string{d.conf.JoinTokenFile, filepath.Join(d.conf.DataDir, adminPassword)} {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // both files may have been deleted after the first start
			text, _ := os.ReadFile(path)
			tokens = append(tokens, strings.TrimSpace(string(text)))
		}
	}
	var all []string
	for _, token := range tokens {
		all = append(all, token, token[strings.LastIndex(token, ".")+1:])
	}
	return append(append(all, scrub.OfURL(d.conf.Traces.URL)...), scrub.OfURL(d.conf.Join)...)
}
