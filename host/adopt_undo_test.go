package host_test

import (
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/model"
)

func TestUndo_LiftsHoldOfAddedPath(t *testing.T) {
	d := onDebian(t)
	hosttest.Must(d.adopt(d.build("1.0.0")))
	before := d.held()
	d.write(d.root+hosttest.Tool, "old tool")
	d.write(d.root+"/var/lib/dpkg/info/lib.list", hosttest.Tool+"\n")
	_, err := d.adopt(d.buildWith("1.1.0", d.withTool, "check", `echo >> "$THESEUS_ROOT`+hosttest.Tool+`"`))
	d.wantProblem(err, model.Refused, "was written during the adoption")
	if got := d.held(); got != before {
		t.Errorf("held: %q, want %q", got, before)
	}
}
