package run

import (
	"fmt"
	"io"
	"strings"
)

// region is the block of lines last drawn at the bottom of a terminal.
type region struct {
	out          io.Writer
	drawn, width int
}

// draw replaces the previous lines in one write, to avoid flicker. Lines must be shorter than the terminal's
// width.
func (r *region) draw(lines []string, width int) {
	var b strings.Builder
	b.WriteString(r.back(width))
	for _, line := range lines {
		b.WriteString(line + "\x1b[K\n")
	}
	b.WriteString("\x1b[J")
	io.WriteString(r.out, b.String())
	r.drawn, r.width = len(lines), width
}

// back returns the escape sequence that moves to the region's first line. If the terminal has narrowed, the
// line count is unknown, and the whole screen is redrawn.
func (r *region) back(width int) string {
	switch {
	case r.drawn == 0:
		return "\r"
	case width < r.width:
		return "\x1b[H"
	}
	return fmt.Sprintf("\r\x1b[%dA", r.drawn)
}

// clear leaves the terminal as if nothing had been drawn.
func (r *region) clear(width int) {
	if r.drawn > 0 {
		io.WriteString(r.out, r.back(width)+"\x1b[J")
	}
	r.drawn = 0
}
