package natural

import (
	"cmp"
	"testing"
)

func TestCompare(t *testing.T) {
	ordered := []string{"", "0", "00", "9", "10.0.0.9", "10.0.0.10", "n", "n-1", "n01", "n1", "n1: down", "n01a", "n2", "n2r9", "n2r10",
		"n10", "n99999999999999999999", "n100000000000000000000", "na", "nö"}
	for i, a := range ordered {
		for j, b := range ordered {
			if got := Compare(a, b); got != cmp.Compare(i, j) {
				t.Errorf("Compare(%q, %q) = %d", a, b, got)
			}
		}
	}
}
