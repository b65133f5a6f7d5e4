package hostreport

import (
	_ "embed"
	"html/template"
	"io"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

//go:embed report.html
var page string

// idsShown is how many CVE ids of a package the page shows unfolded, and prints.
const idsShown = 12

// updateRow is a row of the page's tables of packages.
type updateRow struct {
	Name, From, To, Security, Seen, Days, Remark string

	CVEs, Folded, Unknown string
	More                  int // the number of ids in Folded
}

func updateRows(h model.ReportedHost, updates []model.DatedUpdate, all []model.Fixes) (rows []updateRow) {
	for _, one := range updates {
		fixes := FixesOf(all, one.Name)
		shown := min(len(fixes.CVEs), idsShown)
		rows = append(rows, updateRow{Name: one.Name, From: one.From, To: one.To, Security: Security(one), Seen: Minute(one.FirstSeen),
			Days: Days(h, one), Remark: Remark(one), Unknown: fixes.Unknown, More: len(fixes.CVEs) - shown,
			CVEs: strings.Join(fixes.CVEs[:shown], "\n"), Folded: strings.Join(fixes.CVEs[shown:], "\n")})
	}
	return rows
}

func countStates(r model.HostReport) map[model.HostState]int {
	count := map[model.HostState]int{}
	for _, h := range r.Hosts {
		count[h.State]++
	}
	return count
}

// HTML writes one page that loads nothing else.
func HTML(w io.Writer, r model.HostReport) error {
	t, err := template.New("").Funcs(template.FuncMap{"minute": Minute, "period": Period, "open": Open, "oldest": Oldest,
		"slowest": Slowest, "describe": Describe, "rows": updateRows, "states": countStates, "labels": label.Join}).Parse(page)
	if err != nil {
		return err
	}
	return t.Execute(w, r)
}
