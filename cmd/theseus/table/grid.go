package table

import (
	"io"
	"slices"
	"strings"
)

// narrowest is the width below which CutLast does not shorten a cell.
const narrowest = 20

// Grid writes a table whose head is as for Head. If it is too wide, the cells of its widest columns take several lines.
func Grid(w io.Writer, head []string, rows [][]string) {
	widths := columnWidths(w, head, rows)
	narrow(widths, head, rows, Width(w))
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

// narrow reduces the widest columns until the table fits. A column keeps room for its heading and its longest word.
func narrow(widths []int, head []string, rows [][]string, room int) {
	least := make([]int, len(widths))
	for i, heading := range head {
		least[i] = len(heading)
		for _, row := range rows {
			for word := range strings.FieldsSeq(row[i]) {
				least[i] = max(least[i], len(word))
			}
		}
	}
	for spanOf(widths) > room {
		var widest, most int
		for i, width := range widths {
			if width > max(least[i], most) {
				widest, most = i, width
			}
		}
		if most == 0 {
			return
		}
		widths[widest]--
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
