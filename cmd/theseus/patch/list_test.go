package patch

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func TestHostList_CommandIsANote(t *testing.T) {
	h := model.Host{Name: "n1", State: "failed; ask `theseus run why u`", BriefState: "failed", See: "theseus run why u"}
	text := rendered(t, "table", table.Of(hostListTable), []model.Host{h})
	if strings.Count(text, h.See) != 1 || !strings.Contains(text, "n1: see `theseus run why u`") {
		t.Errorf("the list is\n%s", text)
	}
}
