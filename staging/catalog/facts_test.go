package catalog

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// metered is a source that counts the bytes that are read from it.
type metered struct {
	source
	bytes int
}

func (m *metered) Write(b []byte) (int, error) {
	m.bytes += len(b)
	return len(b), nil
}

func (m *metered) open(ctx context.Context, file string, from int64, tag string) (*stream, error) {
	s, err := m.source.open(ctx, file, from, tag)
	if err != nil {
		return nil, err
	}
	s.ReadCloser = struct {
		io.Reader
		io.Closer
	}{io.TeeReader(s.ReadCloser, m), s.ReadCloser}
	return s, nil
}

func TestFacts(t *testing.T) {
	s := newFixture(t)
	c, err := Open(t.Context(), s.dir, s.trust)
	check(t, err)
	meter := &metered{source: c.source}
	c.source = meter
	item, err := c.Find("theseus-1.1.0")
	check(t, err)

	facts, err := c.Facts(t.Context(), item)
	if err != nil || facts.Version != "1.1.0" || int64(meter.bytes) > item.Size/10 {
		t.Errorf("read %d of %d bytes, and found version %q: %v", meter.bytes, item.Size, facts.Version, err)
	}

	for name, replace := range map[string]func(){
		"another key":     func() { s.pack(item.File, "1.1.0", newKey(t)) },
		"another version": func() { s.pack(item.File, "1.0.0", s.key) },
	} {
		check(t, os.Remove(filepath.Join(s.dir, item.File)))
		replace()
		if _, err := c.Facts(t.Context(), item); err == nil || !strings.Contains(err.Error(), "changed or damaged") {
			t.Errorf("a package of %s: %v", name, err)
		}
	}
}
