package host_test

import (
	"testing"

	. "github.com/theseusd/theseus/internal/testrig/hosttest"
	"github.com/theseusd/theseus/model"
)

func TestUndo_LiftsHoldOfAddedPath(t *testing.T) {
	d := onDebian(t)
	Must(d.adopt(d.build("1.0.0")))
	before := d.held()
	d.write(d.root+Tool, "old tool")
	d.write(d.root+"/var/lib/dpkg/info/lib.list", Tool+"\n")
	_, err := d.adopt(d.buildWith("1.1.0", d.withTool, "check", `echo >> "$THESEUS_ROOT`+Tool+`"`))
	d.wantProblem(err, model.Refused, "was written during the adoption")
	if got := d.held(); got != before {
		t.Errorf("held: %q, want %q", got, before)
	}
}
