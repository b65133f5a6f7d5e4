package peer

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReader_ExtendsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, d := WithIdleLimit(t.Context(), 10*time.Second)
		defer d.Stop()
		r := d.Reader(strings.NewReader("abc"))
		for range 4 { // the last read gets nothing
			time.Sleep(9 * time.Second)
			r.Read(make([]byte, 1))
		}
		<-ctx.Done()
		if got := time.Since(began); got != 37*time.Second {
			t.Errorf("the context ended after %s", got)
		}
	})
}
