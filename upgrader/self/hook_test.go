package self

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// script writes an executable shell script.
func script(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func linesOf(t *testing.T, file string) []string {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(raw)), "\n")
}

// newRunner returns a Hooks for n1, without a cluster.
func newRunner(t *testing.T) *Hooks {
	return &Hooks{Node: &node.Node{DataDir: t.TempDir(), Self: model.Member{ID: "n1", Version: "1.1.0"}, Loop: nodetest.NoLoop{}, Log: slog.New(slog.DiscardHandler)}}
}

func TestTurnOf_RollbackSwapsVersions(t *testing.T) {
	up := &model.Upgrade{ID: "u", Archive: model.Archive{Version: "1.1.0"}, Turn: &model.Turn{Member: "n1", Attempt: 1, Back: true},
		Members: []model.Progress{{ID: "n1", From: "1.0.0"}}}
	want := turn{Upgrade: "u", Attempt: 1, From: "1.1.0", To: "1.0.0"}
	if got := newRunner(t).turnOf(up); got != want {
		t.Errorf("turnOf = %+v", got)
	}
}

func TestRun_KillsChildren(t *testing.T) {
	r := newRunner(t)
	file := filepath.Join(t.TempDir(), "pid")
	ctx, cancel := context.WithCancel(t.Context())
	hook := script(t, fmt.Sprintf("sleep 600 & echo $! >%s.tmp; mv %s.tmp %s; wait", file, file, file))
	ended := make(chan error, 1)
	go func() { ended <- r.run(ctx, "drain", hook, turn{}) }()
	var pid string
	for late := time.After(5 * time.Minute); pid == ""; {
		select {
		case err := <-ended:
			t.Fatalf("the hook exited early: %v", err)
		case <-late:
			t.Fatal("the hook did not start")
		default:
			pid = linesOf(t, file)[0]
		}
	}
	cancel()
	if err := <-ended; err == nil {
		t.Error("a canceled hook succeeded")
	}
	awaitEnd(t, "its child", pid)
	// A successful hook's leftover children are killed too, without failing the hook.
	os.Remove(file)
	hook = script(t, "sleep 600 & echo $! >"+file)
	if err := r.run(t.Context(), "drain", hook, turn{}); err != nil {
		t.Error(err)
	}
	awaitEnd(t, "the leftover child", linesOf(t, file)[0])
}

// awaitEnd waits for a process that was killed.
func awaitEnd(t *testing.T, what, pid string) {
	t.Helper()
	for late := time.After(5 * time.Minute); alive(pid); {
		select {
		case <-late:
			t.Fatalf("%s is still running", what)
		default:
			runtime.Gosched()
		}
	}
}

// alive reports whether a process exists and is not a zombie.
func alive(pid string) bool {
	raw, err := os.ReadFile("/proc/" + pid + "/stat")
	_, state, _ := strings.Cut(string(raw), ") ")
	return err == nil && !strings.HasPrefix(state, "Z")
}

func TestRun_KeepsHeadAndTail(t *testing.T) {
	err := newRunner(t).run(t.Context(), "post",
		script(t, `i=0; while [ $i -lt 1000 ]; do echo "line $i"; i=$((i+1)); done; exit 1`), turn{})
	if err == nil || !strings.HasSuffix(err.Error(), "line 999") || !strings.Contains(err.Error(), ": line 0") || strings.Contains(err.Error(), "line 500\n") || len(err.Error()) > 3000 {
		t.Errorf("%v", err)
	}
}

func TestCheck_UnrunnableHook(t *testing.T) {
	good := script(t, "true")
	plain := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(plain, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, one := range []struct {
		hooks HookPaths
		want  string
	}{
		{HookPaths{}, ""},
		{HookPaths{Drain: good, Post: good}, ""},
		{HookPaths{Drain: good + "-not"}, "drain hook: " + good + "-not: there is no such file"},
		{HookPaths{Post: filepath.Dir(good)}, "post hook: " + filepath.Dir(good) + ": it is not a file"},
		{HookPaths{Drain: good, Post: plain}, "post hook: " + plain + ": this process may not execute it"},
	} {
		found := one.hooks.Check()
		if one.want == "" && len(found) == 0 {
			continue
		}
		if len(found) != 1 || !strings.HasPrefix(found[0].What, one.want) || one.want == "" ||
			found[0].Severity != model.Hard || found[0].Name != preflight.Prerequisites || found[0].Remedy == "" {
			t.Errorf("%+v: %+v", one.hooks, found)
		}
	}
}

func TestAfterTurn_CorruptPendingFile(t *testing.T) {
	r := newRunner(t)
	r.Post = script(t, "exit 1")
	if err := os.WriteFile(filepath.Join(r.DataDir, pendingFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if acted, err := r.AfterTurn(t.Context(), ledger.Picture{}); acted || err != nil {
		t.Errorf("acted %t, %v", acted, err)
	}
	if err := r.Posted(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAfterTurn_LogsErrorOnce(t *testing.T) {
	r := newRunner(t)
	var log strings.Builder
	r.Post, r.Log = "hook", slog.New(slog.NewTextHandler(&log, nil))
	file := filepath.Join(r.DataDir, pendingFile)
	for pass, want := range []int{1, 1, 1, 2} {
		err := os.WriteFile(file, []byte("damaged"), 0o600)
		if pass == 2 {
			err = os.Remove(file)
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := r.AfterTurn(t.Context(), ledger.Picture{}); err != nil {
			t.Error(err)
		}
		if logged := strings.Count(log.String(), "\n"); logged != want {
			t.Errorf("after pass %d it is logged %d times, not %d", pass, logged, want)
		}
	}
}
