package lazyregexp

import "testing"

func TestNew_InvalidInTest(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("an invalid expression would fail only at its first use")
		}
	}()
	New("(")
}
