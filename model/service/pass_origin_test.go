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

func TestFirstVersion_ReturnSkipsHostsThatAreBack(t *testing.T) {
	to := model.Archive{Return: true, Services: []model.ServiceBuild{{Name: "shop", Version: "1.0.6", Image: "six"}}}
	back, late := model.Progress{Service: "shop", From: "1.0.6", Image: "six"}, model.Progress{Service: "shop", From: "1.0.7", Image: "seven"}
	if got := FirstVersion(to, []model.Progress{back, late}); got != "1.0.7" {
		t.Errorf("with a host to go: %s", got)
	}
	if got := FirstVersion(to, []model.Progress{back}); got != "1.0.6" {
		t.Errorf("without one: %s", got)
	}
}

func TestFirstVersion_RowOfAnotherService(t *testing.T) {
	to := model.Archive{Return: true, Services: []model.ServiceBuild{{Name: "shop", Version: "1.0.6", Image: "six"}}}
	if got := FirstVersion(to, []model.Progress{{Service: "wiki", From: "2.0.0"}}); got != "2.0.0" {
		t.Errorf("got %s, want 2.0.0", got)
	}
}
