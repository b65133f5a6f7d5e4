package departure

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

func TestRestoreServices(t *testing.T) {
	stopped := func(r *Rig) {
		r.Must(journal.Write(r.Journals().HostPath(), journal.Host{Stopped: []string{"db", "web"}}))
	}
	drained := func(r *Rig) { r.Must(r.Journals().WriteService("db", journal.Service{Undrain: "old"})) }
	held := func(r *Rig) { r.Services[0].Held = true }
	damaged := func(r *Rig) { r.Must(os.WriteFile(r.Journals().HostPath(), []byte("{"), 0o600)) }
	CheckCases(t, All(WithWeb, Has("after-start")), func(r *Rig) string { return r.Result(RestoreServices(r.Ctx, r.Config)) }, Cases{
		"in service":        {AsIs, "start db, start web, ok"},
		"drained":           {drained, "start db, start web, undrain, ok"},
		"stopped":           {All(stopped, drained), "start web, start db, after-start, undrain, ok"},
		"in a switch":       {Switching, "resume, start db, start web, ok"},
		"a start fails":     {All(stopped, drained, Fails("start web")), "start web, start db, after-start, undrain, failure"},
		"unhealthy":         {All(drained, Sick("db")), "start db, start web, undrain, retry"},
		"held for its data": {All(drained, held), "start db, start web, ok"},
		"a damaged journal": {All(drained, damaged), "start db, start web, undrain, retry"},
	})
}
