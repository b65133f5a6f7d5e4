package child

import (
	"bytes"
	"strings"
)

// Said is a writer that keeps the first and the last limit bytes of a command's output. Some programs print
// the cause of a failure first, and others last.
type Said struct {
	limit       int
	first, last []byte
	cut         bool
}

// Keep returns a Said that keeps limit bytes of each end.
func Keep(limit int) *Said { return &Said{limit: limit} }

func (s *Said) Write(p []byte) (int, error) {
	n := min(len(p), s.limit-len(s.first))
	s.first = append(s.first, p[:n]...)
	s.last = append(s.last, p[n:]...)
	if over := len(s.last) - s.limit; over > 0 {
		s.last, s.cut = bytes.Clone(s.last[over:]), true
	}
	return len(p), nil
}

// String returns the kept output as a suffix for an error message: ": text", or "" if there is none.
func (s *Said) String() string {
	text := string(s.first)
	if s.cut {
		text += " ... "
	}
	text = strings.TrimSpace(strings.ToValidUTF8(text+string(s.last), "?"))
	if text == "" {
		return ""
	}
	return ": " + text
}
