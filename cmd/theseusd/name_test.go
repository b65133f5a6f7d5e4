package main

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

func TestName_RefusedAtFirstStart(t *testing.T) {
	p := newProcess(t)
	all := p.args
	for _, args := range [][]string{
		{"--name", "zürich-1"}, {"--name", "n1\nn2"}, {"--name", "\x1b[2J"}, {"--name", "n1 "}, {"--name", strings.Repeat("n", 254)},
		{"--advertise", "zürich.example"},
	} {
		p.args = slices.Concat(all, args)
		if output, err := p.runToExit(); err == nil || !strings.Contains(output, args[0]) || !strings.Contains(output, "ASCII") {
			t.Errorf("%q: exit error %v, output %s", args, err, output)
		}
		if left := p.left(); len(left) > 0 {
			t.Fatalf("%q: leftover files %v", args, left)
		}
	}
}

// The first start records the name. Later starts have a different host name, or an unusable --name.
func TestName_KeptAcrossRestarts(t *testing.T) {
	p := newProcess(t)
	p.env = []string{"THESEUS_ADMIN_PASSWORD=a long password"}
	unnamed := p.args[2:]
	for _, args := range [][]string{{"--name", "first name"}, nil, {"--name", "zürich-1"}} {
		log, read := p.logFile()
		p.args = slices.Concat(unnamed, args)
		p.start(log)
		p.logs(read, "msg=serving")
		p.awaitMember("first name")
		p.stop()
		if _, serving, _ := strings.Cut(read(), "msg=serving"); !strings.Contains(serving, `name="first name"`) {
			t.Errorf("%q: %s", args, read())
		}
	}
}

// awaitMember waits until the member has recorded itself under a name.
func (p *process) awaitMember(name string) {
	p.t.Helper()
	p.until("a member named "+name, func() error {
		r, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, "https://"+p.api+"/api/v3/system/consensus/peers", nil)
		if err != nil {
			return err
		}
		r.SetBasicAuth(adminName, "a long password")
		answer, err := client(testTimeout).Do(r)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err == nil && !strings.Contains(string(body), `"`+name+`"`) {
			err = fmt.Errorf("the peers are %s", body)
		}
		return err
	})
}

func TestKeepName(t *testing.T) {
	records, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer records.Close()
	for i, c := range []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "2", Name: "odd\tname"}}),
	} {
		if a := records.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Data: c.Encode()}}); a[0].Err() != nil {
			t.Fatal(a[0].Err())
		}
	}
	for _, c := range []struct {
		id, name string
		guessed  bool
		want     string
		issues   int
	}{
		{"1", "renamed-host", true, "n1", 0},
		{"1", "renamed", false, "renamed", 0},
		{"1", "zürich-1", false, "n1", 1},
		{"2", "n1", false, "odd\tname", 1},
		{"2", "odd\tname", false, "odd\tname", 0},
		{"3", "joiner", true, "joiner", 0},
	} {
		d := &daemon{conf: config.Config{Name: c.name, NameGuessed: c.guessed}, store: records, log: slog.New(slog.DiscardHandler)}
		if d.keepName(c.id); d.conf.Name != c.want || len(d.nameIssues) != c.issues {
			t.Errorf("%+v: name %q, issues %q", c, d.conf.Name, d.nameIssues)
		}
	}
}
