package table

import (
	"io"
	"slices"
	"strings"
)

// narrowest is the width below which a column is not folded.
const narrowest = 20

// Grid writes a table whose head is as for Head. If it is too wide, the cells of its widest columns take several lines.
func Grid(w io.Writer, head []string, rows [][]string) {
	widths := columnWidths(w, head, rows)
	for spanOf(widths) > Width(w) && slices.Max(widths) > narrowest {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	Head(w, slices.Clone(head)...)
	for _, row := range rows {
		lines := [][]string{slices.Clone(row)}
		for column, cell := range row {
			if widths[column] == 0 || len(cell) <= widths[column] {
				continue
			}
			for i, part := range Wrapped(cell, widths[column]) {
				if i == len(lines) {
					lines = append(lines, make([]string, len(row)))
				}
				lines[i][column] = part
			}
		}
		for _, line := range lines {
			Row(w, line...)
		}
	}
}

// CutLast shortens the last cell of each row to the rest of its line.
func CutLast(w io.Writer, head []string, rows [][]string) {
	if Wide(w) {
		return
	}
	last := len(head) - 1
	room := PageWidth(Width(w)) - spanOf(columnWidths(w, head, rows)[:last]) - padding
	for _, row := range rows {
		row[last] = Cut(row[last], max(room, narrowest))
	}
}

// columnWidths returns 0 for a column that w does not show.
func columnWidths(w io.Writer, head []string, rows [][]string) []int {
	widths := make([]int, len(head))
	for i, name := range head {
		if strings.HasPrefix(name, "+") && !Wide(w) {
			continue
		}
		widths[i] = len(name)
		for _, row := range rows {
			widths[i] = max(widths[i], len(row[i]))
		}
	}
	return widths
}

// spanOf returns the width of a table.
func spanOf(widths []int) int {
	span := -padding
	for _, width := range widths {
		if width > 0 {
			span += padding + width
		}
	}
	return span
}
