package haproxy

import (
	"strconv"
	"strings"
)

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

// The values of the column type.
const (
	frontEndRow = "0"
	serverRow   = "2"
)

// number returns 0 for an empty column.
func (r statsRow) number(column string) int {
	n, _ := strconv.Atoi(r[column])
	return n
}

// lastCheck returns the result of a server's last check. A star precedes it while the next check runs.
func (r statsRow) lastCheck() string { return strings.TrimPrefix(r["check_status"], "* ") }

// unchecked reports whether a server has not had its first check.
func (r statsRow) unchecked() bool { return r.lastCheck() == "INI" }

// declines reports whether a server answers its check, but with a refusal.
func (r statsRow) declines() bool { return r.lastCheck() == "L7STS" || r.lastCheck() == "L7RSP" }

func (r statsRow) hasCheck() bool { return r["status"] != "no check" }

func (r statsRow) isBackup() bool { return r["bck"] == "1" }

// usable reports whether HAProxy would send a new client to a server.
func (r statsRow) usable() bool {
	up := strings.HasPrefix(r["status"], "UP") || !r.hasCheck()
	return up && r["weight"] != "0"
}
