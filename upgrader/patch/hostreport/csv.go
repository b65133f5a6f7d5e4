package hostreport

import (
	"encoding/csv"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

var columns = []string{"host", "labels", "state", "record", "time", "package", "from", "to", "security",
	"first_seen", "days", "by", "run", "cves", "note", "release"}

// idsPerCell keeps a kernel's ids below the 32,767 characters of a spreadsheet's cell.
const idsPerCell = 1500

// formula matches where a spreadsheet would begin one. In some locales it splits lines at semicolons.
var formula = lazyregexp.New(`(^|[;\t\r\n])([ "]*[=+\-@＝＋－＠])`)

// row holds cells by column.
type row map[string]string

func (r row) with(more row) row {
	maps.Copy(more, r)
	return more
}

type sheet struct{ *csv.Writer }

// CSV writes a row for each host, each pending update, each changed package and each note.
func CSV(w io.Writer, r model.HostReport) error {
	s := sheet{csv.NewWriter(w)}
	s.Write(columns) // Error returns the first error
	for _, h := range r.Hosts {
		host := row{"host": h.Name, "labels": label.Join(h.Labels), "state": string(h.State)}
		s.add(host.with(row{"record": "host", "time": h.Heard, "first_seen": h.Recorded, "note": strings.Join(h.Why, "; "),
			"release": Release(h.Distribution)}))
		for _, one := range h.Pending {
			pending := host.with(row{"record": "pending", "time": h.Heard})
			if one.LeftOut != "" {
				pending["record"] = "held"
			}
			s.addUpdate(pending, h, one, h.Fixes)
		}
		for _, c := range h.Changes {
			change := host.with(row{"record": string(c.Kind), "time": c.Ended, "by": c.By, "run": c.Run, "note": Describe(c)})
			if len(c.Packages) == 0 {
				s.add(change)
			}
			for _, one := range c.Packages {
				s.addUpdate(change, h, one, c.Fixes)
			}
		}
	}
	for _, note := range append([]string{"Changes " + Period(r) + "."}, r.Notes...) {
		s.add(row{"record": "note", "time": r.Made, "note": note})
	}
	s.Flush()
	return s.Error()
}

func (s sheet) addUpdate(base row, h model.ReportedHost, one model.DatedUpdate, all []model.Fixes) {
	days, orMore := strings.CutSuffix(Days(h, one), "+")
	r := base.with(row{"package": one.Name, "from": one.From, "to": one.To, "security": Security(one), "first_seen": one.FirstSeen, "days": days})
	notes := []string{Remark(one), r["note"]}
	if one.Reverted {
		r["record"] = "taken-back"
	}
	if orMore {
		notes = append(notes, "already pending when the records began")
	}
	fixes := FixesOf(all, one.Name)
	if fixes.Unknown != "" {
		fixes.CVEs = append(fixes.CVEs, "unknown")
		notes = append(notes, "CVE ids: "+fixes.Unknown)
	}
	r["note"] = strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), "; ")
	if len(fixes.CVEs) == 0 {
		s.add(r)
	}
	for ids := range slices.Chunk(fixes.CVEs, idsPerCell) {
		r["cves"] = strings.Join(ids, " ")
		s.add(r)
		r["record"] = "more-cves"
	}
}

func (s sheet) add(r row) {
	cells := make([]string, len(columns))
	for i, name := range columns {
		cells[i] = r[name]
		if text := cells[i]; text != "" && (!startsPlain(text[0]) || strings.ContainsAny(text, ";\t\r\n")) { // the expression is slow
			cells[i] = formula.ReplaceAllString(text, "$1'$2")
		}
	}
	s.Write(cells)
}

func startsPlain(c byte) bool { return '0' <= c && c <= '9' || 'A' <= c && c <= 'z' }
