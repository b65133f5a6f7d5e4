package binary

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// fuzzRoundTrip checks that a parsed record is unchanged after it is written and parsed again.
func fuzzRoundTrip[R any](f *testing.F, kind string, read func(Attempts) (R, error)) {
	f.Helper()
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, raw []byte) {
		r := AttemptsBeside(filepath.Join(dir, "theseusd"))
		put := func(raw []byte) {
			if err := os.WriteFile(r.files.Path(kind), raw, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		put(raw)
		one, err := read(r)
		if err != nil {
			return
		}
		text, err := json.Marshal(one)
		if err != nil {
			t.Fatal(err)
		}
		put(text)
		again, err := read(r)
		if diff := cmp.Diff(one, again); err != nil || diff != "" {
			t.Errorf("written again as %s: %v\n%s", text, err, diff)
		}
	})
}

func FuzzHeartbeat(f *testing.F) {
	f.Add([]byte(`{"v":1,"upgrade":"u","attempt":1,"pid":2,"image":"sha256:00","number":3,"stage":"serving","contact":"led","quiet":0}`))
	f.Add([]byte(`{"v":2,"later":true}`))
	fuzzRoundTrip(f, "beat", func(r Attempts) (Beat, error) {
		b, _, err := r.LastBeat()
		return b, err
	})
}

func FuzzAttempt(f *testing.F) {
	f.Add([]byte(`{"v":1,"upgrade":"u","member":"n1","attempt":1,"data-dir":"/d","binary":"/b","old-image":"sha256:00","new-image":"sha256:01","next":{},"deadline":"","start":{"argv":["theseusd"],"env":null,"dir":"/"},"supervised":false,"kernel":"k","started":""}`))
	f.Add([]byte(`{"v":2}`))
	fuzzRoundTrip(f, "attempt", func(r Attempts) (Attempt, error) {
		a, _, err := r.Attempt()
		return a, err
	})
}

func FuzzVerdict(f *testing.F) {
	f.Add([]byte(`{"v":1,"upgrade":"u","attempt":1,"deaths":3,"put-back":true,"reason":"it died"}`))
	fuzzRoundTrip(f, "verdict", func(r Attempts) (Verdict, error) {
		v, _, err := r.Verdict()
		return v, err
	})
}
