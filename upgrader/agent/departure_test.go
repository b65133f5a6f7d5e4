package agent

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestRestoreServices(t *testing.T) {
	stopped := func(r *rig.Rig) {
		r.Must(journal.Write(r.Journals().HostPath(), journal.Host{Stopped: []string{"db", "web"}}))
	}
	drained := func(r *rig.Rig) { r.Must(r.Journals().WriteService("db", journal.Service{Undrain: "old"})) }
	held := func(r *rig.Rig) { r.Services[0].Held = true }
	damaged := func(r *rig.Rig) { r.Must(os.WriteFile(r.Journals().HostPath(), []byte("{"), 0o600)) }
	rig.CheckCases(t, rig.All(rig.WithWeb, rig.Has("after-start")), func(r *rig.Rig) string { return r.Result(RestoreServices(r.Ctx, r.Config)) }, rig.Cases{
		"in service":        {rig.AsIs, "start db, start web, ok"},
		"drained":           {drained, "start db, start web, undrain, ok"},
		"stopped":           {rig.All(stopped, drained), "start web, start db, after-start, undrain, ok"},
		"in a switch":       {rig.Switching, "resume, start db, start web, ok"},
		"a start fails":     {rig.All(stopped, drained, rig.Fails("start web")), "start web, start db, after-start, undrain, failure"},
		"unhealthy":         {rig.All(drained, rig.Sick("db")), "start db, start web, undrain, retry"},
		"held for its data": {rig.All(drained, held), "start db, start web, ok"},
		"a damaged journal": {rig.All(drained, damaged), "start db, start web, undrain, retry"},
	})
}
