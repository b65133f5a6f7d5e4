package table

import (
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
)

// sheet is a table whose optional columns appear only with -o wide.
type sheet struct {
	*tabwriter.Writer
	wide    bool
	left    []int // columns that are left out
	columns int   // of the terminal
}

// Said writes prose texts one below the other, with name before the first.
func Said(w io.Writer, name string, texts ...string) {
	width := math.MaxInt
	if s, is := w.(*sheet); is {
		width = s.columns
		s.left = nil // the table above has ended
	}
	const names, lines = len("cluster version  "), 10
	for _, text := range texts {
		for _, part := range Folded(text, width-names, lines) {
			Optional(w, name, part)
			name = " "
		}
	}
}

// Head writes the column names. A column whose name starts with "+" appears only with -o wide.
func Head(w io.Writer, names ...string) {
	s, is := w.(*sheet)
	if is {
		s.left = nil
	}
	for i, name := range names {
		more := false
		if names[i], more = strings.CutPrefix(name, "+"); more && is && !s.wide {
			s.left = append(s.left, i)
		}
	}
	Row(w, names...)
}

// WideUnless returns the name of a column that only -o wide shows while it is unused.
func WideUnless(used bool, name string) string {
	if used {
		return name
	}
	return "+" + name
}

// keep returns the visible cells of a row.
func (s *sheet) keep(cells []string) (shown []string) {
	for i, cell := range cells {
		if len(cells) == 1 || !slices.Contains(s.left, i) {
			shown = append(shown, cell)
		}
	}
	return shown
}
