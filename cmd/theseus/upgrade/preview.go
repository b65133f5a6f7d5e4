package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// preview prints the staged package, the plan and the check's findings. It fails on a finding that would
// block the start, so the user is not asked to confirm in vain.
func (g *guide) preview(api *client.Client) error {
	if err := g.showPackage(api); err != nil {
		return err
	}
	if err := g.showPlan(api); err != nil {
		return err
	}
	g.write("trial run on every member, nothing is changed yet")
	var r model.CheckReport
	if err := api.Check(g.c.Context(), g.o, &r); err != nil {
		return cli.GaveUp(g.c.Context(), cli.Misread(g.c, err), "nothing was started; the package stays staged")
	}
	lines, refusing := checkLines(r)
	g.write(lines...)
	if refusing > 0 {
		return model.Problemf(model.Refused, "not started: %s; the package stays staged", model.Counted(refusing, "finding"))
	}
	return nil
}

// showPlan prints the plan.
func (g *guide) showPlan(api *client.Client) error {
	var p model.Plan
	_, err := api.Read(g.c.Context(), "system/upgrade/plan", nil, &p)
	if err != nil {
		return err
	}
	lines := []string{"the plan, from " + strings.TrimSpace(p.Service+" "+cmp.Or(p.FromLabel, p.From)) + " to " + cmp.Or(p.ToLabel, p.To)}
	for _, h := range p.Hops {
		from, to := hopVersions(p, h)
		lines = append(lines, "  "+strings.Join(slices.DeleteFunc([]string{from + " -> " + to, h.Reason}, table.Empty), ": "))
	}
	for _, f := range p.First {
		lines = append(lines, "  first: "+f)
	}
	for _, w := range p.Warn {
		lines = append(lines, "  warning: "+w)
	}
	g.write(lines...)
	return nil
}

func (g *guide) write(lines ...string) {
	for _, l := range lines {
		fmt.Fprintln(g.app.Stderr, table.Printable(l))
	}
}

// checkLines returns a report's lines and the number of findings that block a start.
func checkLines(r model.CheckReport) (lines []string, refusing int) {
	add := func(member string, f model.Finding) {
		f.Member = cmp.Or(f.Member, member)
		mark := string(f.Severity)
		if f.Ignored {
			mark += ", accepted"
		}
		if f.Refuses() {
			refusing++
		}
		lines = append(lines, "  found ("+mark+") "+strings.TrimPrefix(f.Name+": ", ": ")+f.String())
	}
	for _, f := range r.Findings {
		add("", f)
	}
	for _, m := range r.Members {
		if len(m.Findings) == 0 {
			lines = append(lines, strings.Join(slices.DeleteFunc([]string{"  " + m.Name + ": ready", m.Note}, table.Empty), ", "))
		}
		for _, f := range m.Findings {
			add(m.Name, f)
		}
	}
	if !r.OK && len(lines) == 0 {
		return []string{"  a finding that this CLI cannot display: see theseus system upgrade check -o json"}, 1
	}
	return lines, refusing
}
