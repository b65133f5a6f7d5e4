package patch

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func TestReportTable_CountsManyUpdates(t *testing.T) {
	h := model.ReportedHost{Pending: make([]model.DatedUpdate, 90)}
	var out strings.Builder
	err := table.Write(&out, nil, "table", 100, func(w io.Writer, _ json.RawMessage) error {
		reportTable(w, model.HostReport{Hosts: []model.ReportedHost{h, h, h}})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if text := out.String(); strings.Count(text, "\n") > 40 || strings.Count(text, "90 packages; -o wide") != 3 {
		t.Errorf("the report is:\n%s", text)
	}
}

func TestTables_ReleaseAndReason(t *testing.T) {
	const release = "Debian GNU/Linux 13 (trixie)"
	change := model.HostChange{Kind: model.ChangeFound, By: "ann, in maintenance: new disk"}
	var out strings.Builder
	err := table.Write(&out, nil, "wide", 200, func(w io.Writer, _ json.RawMessage) error {
		hostListTable(w, []model.Host{{HostStatus: model.HostStatus{Distribution: release}}})
		reportTable(w, model.HostReport{Hosts: []model.ReportedHost{{Distribution: release, Changes: []model.HostChange{change}}}})
		return nil
	})
	if text := out.String(); err != nil || strings.Count(text, "Debian 13 ") != 2 || !strings.Contains(text, " by "+change.By) {
		t.Errorf("got %v and:\n%s", err, text)
	}
}
