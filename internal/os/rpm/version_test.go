package rpm

import (
	"cmp"
	"testing"
)

func TestCompare(t *testing.T) {
	rising := []string{"1~rc1-1", "1-1", "1-1.el9", "1-1.1", "1^git-1", "1a-1", "1b-1", "1.0-1", "1.009-1", "1.10-1", "1:0-1"}
	for i, a := range rising {
		for j, b := range rising {
			if cmp.Compare(Compare(a, b), 0) != cmp.Compare(i, j) {
				t.Errorf("%s against %s: %d", a, b, Compare(a, b))
			}
		}
	}
}
