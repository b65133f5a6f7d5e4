package turn

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

func TestSuspects_EntryNamesPendingUpdate(t *testing.T) {
	changes := []model.PackageChange{{Name: "image-2", To: "2"}, {Name: "meta", From: "1", To: "2"}}
	entries := patch.WithheldFor(named(changes, system.NamesOf(changes)), map[string]string{"image-2": "linux", "meta": "linux"})
	if fmt.Sprint(entries) != "[meta=2]" {
		t.Errorf("got %v", entries)
	}
}
