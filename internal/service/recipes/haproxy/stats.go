package haproxy

import "strings"

// statsRow is a line of the answer to show stat, by column.
type statsRow map[string]string

func parseStats(stats string) (rows []statsRow) {
	header, lines, _ := strings.Cut(strings.TrimPrefix(stats, "# "), "\n")
	columns := strings.Split(header, ",")
	for line := range strings.Lines(lines) {
		row := statsRow{}
		for i, value := range strings.SplitN(line, ",", len(columns)) {
			row[columns[i]] = value
		}
		rows = append(rows, row)
	}
	return rows
}

// unchecked reports whether a server has not had its first check. A star precedes the last result while the next check runs.
func (r statsRow) unchecked() bool { return strings.TrimPrefix(r["check_status"], "* ") == "INI" }
