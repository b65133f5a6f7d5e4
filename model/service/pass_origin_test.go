package service

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestOrigin_NamesVersionThatRollbackRestores(t *testing.T) {
	php, apache := model.ServiceBuild{Name: "php", Version: "8.2.37", Image: "new"}, model.ServiceBuild{Name: "apache", Version: "2.4.72", Image: "new"}
	rows := []model.Progress{{Service: "php", From: "8.2.32", FromDeb: "8.2.32-1~deb12u1"}, {Service: "apache", From: "2.4.68"}}
	for want, up := range map[string]*model.Upgrade{
		"1.0.0":            {From: "1.0.0", Archive: model.Archive{Version: "1.1.0"}},
		"8.2.32-1~deb12u1": {From: "8.2.32", Members: rows[:1], Archive: model.Archive{Version: "8.2.37", Services: []model.ServiceBuild{php}}},
		"earlier versions": {From: "2.4.68", Members: rows, Archive: model.Archive{Version: "1.0.0", Services: []model.ServiceBuild{php, apache}}},
	} {
		if got := Origin(up); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
