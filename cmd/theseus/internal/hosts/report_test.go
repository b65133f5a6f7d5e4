package hosts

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
