package table

import (
	"io"
	"math"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
)

// This file keeps a summary within one screen. -o wide shows all that it leaves out.

// pageWidth is the width of a summary that goes to no terminal.
const pageWidth = 100

// PageWidth returns the width of a summary. columns is math.MaxInt without a terminal.
func PageWidth(columns int) int {
	if columns == math.MaxInt {
		return pageWidth
	}
	return columns
}

// Page makes w a summary for people, which is folded also without a terminal.
func Page(w io.Writer) {
	if s, is := w.(*sheet); is && !s.wide {
		s.columns = PageWidth(s.columns)
	}
}

// Wide reports whether w shows everything.
func Wide(w io.Writer) bool {
	s, is := w.(*sheet)
	return !is || s.wide
}

// Width returns the number of columns that w can fill.
func Width(w io.Writer) int {
	if s, is := w.(*sheet); is {
		return s.columns
	}
	return math.MaxInt
}

// List joins the first few items, and counts the others.
func List(w io.Writer, items []string, most int) string {
	if Wide(w) {
		return strings.Join(items, ", ")
	}
	return natural.List(items, most)
}

// First returns the first few texts, and one that counts the others.
func First(w io.Writer, texts []string, most int) []string {
	if len(texts) <= most+1 || Wide(w) {
		return texts
	}
	return append(slices.Clone(texts[:most]), natural.More(len(texts)-most)+", which -o wide shows")
}

// Brief is like Said, but leaves out the middle of a text that would fill the screen.
func Brief(w io.Writer, name string, texts ...string) {
	if s, is := w.(*sheet); is {
		s.left = nil // the table above has ended
	}
	for _, text := range texts {
		if !Wide(w) {
			text = Abridged(text)
		}
		for _, line := range Wrapped(text, Width(w)-len("expected end  ")) {
			Row(w, name, line)
			name = " "
		}
	}
}

// Abridged leaves out the middle of a long message, which begins with its cause and ends with its result or remedy.
func Abridged(text string) string {
	const head, tail = 650, 600 // the tail may hold a second cause, that of the undo
	if len(text) <= head+tail {
		return text
	}
	_, end, _ := strings.Cut(text[len(text)-tail:], " ")
	return Cut(text, head) + " " + end
}

// Cut returns the first words of a text that is longer than width.
func Cut(text string, width int) string {
	const mark = " ..."
	if len(text) <= width {
		return text
	}
	text = text[:width-len(mark)+1]
	if space := strings.LastIndexByte(text, ' '); space > 0 {
		return text[:space] + mark
	}
	return strings.ToValidUTF8(text[:len(text)-1], "") + mark
}

// unbreakable matches a word, or a quoted command, which is there to be copied.
var unbreakable = lazyregexp.New("[^\\s`]*`[^`]*`\\S*|\\S+")

// Wrapped breaks text into lines: between clauses where it can, so that a search finds their words together.
func Wrapped(text string, width int) (lines []string) {
	for _, part := range parts(text, width) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(part) <= width {
			lines[last] += " " + part
		} else {
			lines = append(lines, part)
		}
	}
	return lines
}

// parts splits text into its clauses, and into words where a clause is wider than a line.
func parts(text string, width int) (all []string) {
	var words, clause []string
	for _, word := range unbreakable.FindAllString(text, -1) {
		if len(word) > width {
			words = append(words, strings.Fields(word)...)
		} else {
			words = append(words, word)
		}
	}
	for i, word := range words {
		clause = append(clause, word)
		endsLead := strings.HasSuffix(word, ":") && len(clause) > 1 // a name stays with its text
		ends := endsLead || strings.HasSuffix(word, ";") || strings.HasSuffix(word, ".")
		if i < len(words)-1 && !ends {
			continue
		}
		if whole := strings.Join(clause, " "); len(whole) <= width {
			clause = []string{whole}
		}
		all = append(all, clause...)
		clause = nil
	}
	return all
}
