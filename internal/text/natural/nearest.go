package natural

import "strings"

// Nearest returns the one of names that a mistyped name most likely stands for, or "" if none is close.
func Nearest(typed string, names []string) (nearest string) {
	typed = strings.ToLower(typed)
	limit := min(1+len(typed)/5, 3)
	least := limit + 2
	for _, name := range Sorted(names) {
		lower := strings.ToLower(name)
		n := edits(typed, lower)
		if n > limit {
			if len(typed) < 3 || !strings.HasPrefix(lower, typed) {
				continue
			}
			n = limit + 1
		}
		if n < least {
			nearest, least = name, n
		}
	}
	return nearest
}

// edits counts the insertions, deletions, replacements and swaps of bytes that turn a into b.
func edits(a, b string) int {
	var before, last []int
	for i := range len(a) + 1 {
		row := make([]int, len(b)+1)
		for j := range row {
			switch {
			case i == 0 || j == 0:
				row[j] = i + j
			case a[i-1] == b[j-1]:
				row[j] = last[j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				row[j] = 1 + min(before[j-2], last[j], row[j-1])
			default:
				row[j] = 1 + min(last[j-1], last[j], row[j-1])
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}
