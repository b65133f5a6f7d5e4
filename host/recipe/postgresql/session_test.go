package postgresql

import (
	"bytes"
	"testing"
)

func TestScan(t *testing.T) {
	type row struct {
		Name    string
		Yes, No bool
		Port    int
	}
	columns := func(text string) [][]byte { return bytes.Split([]byte(text), []byte(",")) }
	if got, err := scan[row](columns("a,t,f,5432")); err != nil || got != (row{"a", true, false, 5432}) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, bad := range [][][]byte{columns("a,t,f"), columns("a,t,f,x"), append([][]byte{nil}, columns("t,f,1")...)} {
		if got, err := scan[row](bad); err == nil || got != (row{}) {
			t.Errorf("%q: got %+v, %v", bad, got, err)
		}
	}
}
