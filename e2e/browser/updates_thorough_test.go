//go:build thorough

package browser

import (
	"strings"
	"testing"
)

func TestUpdates_100Hosts(t *testing.T) {
	o := newOperator(t, answersOfUpdates(), Desk)
	o.sees("updates", "Patching needs you: 4 calls", "Spreading\n94", "Left out\n3", "Time to become healthy", "blackout fair\n", "shop for",
		"meets the blackout fair", "The updates of host98 are unknown", "sudo apt-mark unhold docker.io", "Pause", "etcd is not healthy")
	text, err := o.Text()
	o.check(err)
	if got := strings.Count(text, markup); got != 4 {
		t.Errorf("the call, the withheld versions, the blackout and the alert show their text %d times:\n%s", got, text)
	}
	for _, unwanted := range []string{"healthWait", "requireApproval", "follower", "Drop a package", "Make a backup"} {
		if strings.Contains(text, unwanted) {
			t.Errorf("the page shows %q", unwanted)
		}
	}
	answersCalls(o)
	patchesByHand(o)
	changesSettings(o)
}
