package service

import (
	"reflect"
	"testing"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestClustersOf(t *testing.T) {
	members := map[string]model.Member{}
	for id, cluster := range map[string]string{"n1": "staging", "n2": "production", "n3": ""} {
		in := model.Instance{Service: "app", Version: "1.0", Cluster: cluster, ClusterFrom: model.ClusterFromCommand}
		members[id] = model.Member{Services: []model.Instance{in}}
	}
	own, moved := model.StoredBackup{Path: "own"}, model.StoredBackup{Path: "moved", Cluster: "production"}
	got := clustersOf(members, "app", map[string]model.HostBackups{
		"n1": {Backups: []model.StoredBackup{own, moved, {Path: "orphan", Cluster: "gone"}}},
		"n2": {BackupsUnknown: "connection refused"},
		"n3": {Backups: []model.StoredBackup{{Path: "of an unknown cluster"}}},
	})
	want := map[string]deploy.ClusterBackups{
		"staging":    {Backups: []model.StoredBackup{own}, Versions: []string{"1.0"}},
		"production": {Backups: []model.StoredBackup{moved}, Versions: []string{"1.0"}, Unsettled: true},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestUseOf(t *testing.T) {
	up := &model.Upgrade{Archive: model.Archive{Services: []model.ServiceBuild{{Name: "app"}}},
		ServiceBackups: []model.ServiceBackup{{Service: "app", Path: "of the upgrade"}}}
	left := model.Outage{Halted: true, Instances: []model.OutageInstance{{Service: "app", Backup: "of the outage"}}}
	p := ledger.Picture{Runs: []*model.Upgrade{up}, ServiceData: model.ServiceData{Outages: []model.Outage{left}}}
	want := backupUse{needed: []string{"of the upgrade", "of the outage"}, unfinished: true}
	if got := useOf(p, "n1", "app"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	up.Completed = true
	if got := useOf(p, "n1", "app"); !reflect.DeepEqual(got, backupUse{needed: want.needed[1:]}) {
		t.Errorf("after the completion: got %+v", got)
	}
}
