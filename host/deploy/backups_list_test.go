package deploy

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/records"
)

func TestNewest(t *testing.T) {
	s := records.Service{Root: t.TempDir(), Name: "app"}
	dir, now := s.Backups(), time.Now().Truncate(time.Second)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	const good, failed = "20270101T000000Z-1", "20270102T000000Z-2"
	put := func(name, text string, age time.Duration) {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, now, now.Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	want := func(age time.Duration) {
		t.Helper()
		if last, err := NewestBackup(s, []string{filepath.Join(dir, good)}); err != nil || now.Sub(last) != age {
			t.Errorf("the last backup is %v old (%v), want %v", now.Sub(last), err, age)
		}
	}
	put(good, "data", 3*time.Hour)
	put(failed, "half", time.Minute)
	put("empty.dump", "", time.Minute)
	want(3 * time.Hour)
	put("nightly.dump", "data", time.Hour)
	want(time.Hour)
}
