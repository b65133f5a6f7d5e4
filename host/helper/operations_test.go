package helper

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/model"
)

func TestAnswer_LogsOnlyChanges(t *testing.T) {
	for op, want := range map[rootcall.Operation]bool{rootcall.OpProbe: false, rootcall.OpSwitch: true, rootcall.OpPatch: true} {
		var log strings.Builder
		Server{Root: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))}.answer(t.Context(), request(op), &call{})
		if strings.Contains(log.String(), "operation="+string(op)) != want {
			t.Errorf("%s: logged %q", op, &log)
		}
	}
}

func TestResumeAll_FinishesInterruptedSwitch(t *testing.T) {
	f := start(t, true, os.Geteuid())
	f.call(request(rootcall.OpDrift)) // the running helper is past its own resumeAll
	f.write(f.root+"/usr/lib/theseus-services/app/state.json", fmt.Sprintf(`{"intent": {"from": %q, "to": %[1]q}}`, f.app().Image))
	var log strings.Builder
	var calls sync.WaitGroup
	Server{Root: f.root, Log: slog.New(slog.NewTextHandler(&log, nil))}.resumeAll(t.Context(), &calls)
	calls.Wait()
	f.await("/started", "1.0.0")
	if f.app().Switching || strings.Contains(log.String(), "ERROR") || !strings.Contains(log.String(), "operation=resume") {
		t.Errorf("%+v, logged %q", f.app(), &log)
	}
}

func TestServer_RequestLimits(t *testing.T) {
	f := start(t, true, os.Geteuid())
	q := request(rootcall.OpProbe)
	line := must(json.Marshal(q))
	if a := f.receive(f.send(append(line, strings.Repeat(" ", maxRequest-len(line)-1)...))); a.Error != "" {
		t.Errorf("the largest request: %+v", a)
	}
	q.Limit = time.Nanosecond
	if a := f.call(q); a.Probe.Healthy {
		t.Errorf("after the caller's deadline: %+v", a)
	}
	q.Services = []string{"app", "app"}
	f.wantRefusal(f.call(q), model.Malformed, "2 services")
	q.Operation = rootcall.OpReboot
	f.wantRefusal(f.call(q), model.Malformed, "2 services")
}

func TestServe_CancelsCommandOfLostCaller(t *testing.T) {
	f := start(t, true, os.Geteuid())
	f.write(f.root+"/etc/theseus/services/db.yaml", "start: exit\nstop: exit\nhealthy: sleep 600\nprobe-timeout: 5m\n")
	q := request(rootcall.OpProbe)
	q.Services = []string{"db"}
	conn := f.send(must(json.Marshal(q)))
	f.check(conn.(*net.UnixConn).CloseWrite())
	f.wantRefusal(f.receive(conn), "", "canceled")
}
