package migrate

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
)

type fakeStdin struct{ bytes.Buffer }

func (*fakeStdin) Close() error { return nil }

// For any output, the values passed on are valid and at most a line long, and each checkpoint is acknowledged
// once.
func FuzzLines(f *testing.F) {
	f.Add([]byte("log begins\ncheckpoint 1 2 a b\ncheckpoint 2 2 end\n"))
	f.Add([]byte("estimate 5 3\r\nlog"))
	f.Add([]byte("checkpoint 2 1 x\n"))
	f.Add([]byte(strings.Repeat("x", lineLimit+1)))
	f.Fuzz(func(t *testing.T, out []byte) {
		var in fakeStdin
		kept := 0
		short := func(text string) {
			if len(text) > lineLimit {
				t.Errorf("a text of %d bytes is passed on", len(text))
			}
		}
		p := Program{Log: short,
			Keep: func(_ context.Context, c Checkpoint) error {
				kept++
				if short(c.Token); c.Token == "" || c.Done < 0 || c.Total < c.Done {
					t.Errorf("the checkpoint %+v is kept", c)
				}
				if again, err := parseCheckpoint(fmt.Sprintf("%d %d %s", c.Done, c.Total, c.Token)); err != nil || again != c {
					t.Errorf("written again, %+v is %+v: %v", c, again, err)
				}
				return nil
			},
			Estimate: func(e Estimate) {
				if again, err := parseEstimate(fmt.Sprintf("%d %d", e.Items, e.Commits)); err != nil || again != e {
					t.Errorf("written again, %+v is %+v: %v", e, again, err)
				}
			}}
		if err := p.serveProtocol(t.Context(), &deadline{}, bytes.NewReader(out), &in); err != nil && len(err.Error()) > 1000 {
			t.Errorf("an error of %d bytes", len(err.Error()))
		}
		if got, _ := io.ReadAll(&in); string(got) != strings.Repeat("go\n", kept) {
			t.Errorf("%d checkpoints were kept, and the answer is %q", kept, got)
		}
	})
}
