package service

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
)

func TestRegister_PatroniNeedsItsStore(t *testing.T) {
	for _, c := range []struct{ env, neighbour, want string }{
		{"PATRONI_CONFIGURATION=etcd3: {hosts: [a, b]}", "etcd.service", "etcd"},
		{"PATRONI_CONFIGURATION=etcd: {host: a}", "etcd@pg.service", "etcd-pg"},
		{"PATRONI_ETCD3_HOSTS=a", "etcd.service", "etcd"},
		{"PATRONI_ZOOKEEPER_HOSTS=a", "zookeeper.service", "zookeeper"},
		{"PATRONI_CONFIGURATION=consul: {host: a}", "etcd.service", ""},
		{"PATRONI_CONFIGURATION={unreadable", "etcd.service", "etcd"},
		{"PATRONI_ETCD3_HOSTS=a", "cron.service", ""},
	} {
		found, err := servicesToRegister("patroni", []recipe.Launch{
			{Unit: "patroni.service", Next: recipe.Process{Args: []string{"/usr/bin/patroni"}, Env: []string{c.env}}},
			{Unit: c.neighbour, Next: recipe.Process{Args: []string{"/usr/bin/" + c.neighbour[:strings.IndexAny(c.neighbour, "@.")]}}},
		})
		if err != nil || len(found) != 1 || strings.Join(found[0].Needs, " ") != c.want {
			t.Errorf("%+v: got %+v, %v", c, found, err)
		}
	}
}
