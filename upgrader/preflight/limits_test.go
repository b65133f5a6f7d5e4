package preflight

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLimits_TooLow(t *testing.T) {
	m := fakeMachine(t)
	real, err := os.ReadFile("/proc/self/limits")
	check(t, err)
	m.writeFile(t, m.Proc+"/self/limits", string(real))
	if found := brief(m.limits()); found != nil {
		t.Errorf("with the real limits, found %v", found)
	}
	m.writeFile(t, m.Proc+"/self/limits", `Limit                     Soft Limit           Hard Limit           Units     
Max cpu time              unlimited            unlimited            seconds   
Max file size             1048576              unlimited            bytes     
Max core file size        0                    unlimited            bytes     
Max processes             96349                96349                processes 
Max open files            256                  256                  files     
Max address space         unlimited            unlimited            bytes     
`)
	want := []string{"soft limits 1048576/4294967296", "soft limits 256/1024"}
	if diff := cmp.Diff(want, brief(m.Look(Needs{}))); diff != "" {
		t.Error(diff)
	}
}
