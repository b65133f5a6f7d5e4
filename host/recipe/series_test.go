package recipe

import (
	"testing"

	"github.com/theseusd/theseus/model/manifest"
)

func TestSeries(t *testing.T) {
	for _, c := range []struct{ recipe, name, version, want string }{
		{"postgresql", "postgresql-15:amd64", "15.20-0+deb12u1", "15"},
		{"postgresql", "postgresql-server", "0:16.4-1.module_el9", "16"},
		{"postgresql", "postgresql-common", "248", ""},
		{"patroni", "patroni", "4.0.7-3~deb13u1", "4"},
		{"etcd", "etcd-server", "3.6.0+really3.5.16-4", "3.5"},
		{"galera", "MariaDB-server", "1:10.11.19-1.el9", "10.11"},
		{"rabbitmq", "rabbitmq-server", "4.2.0~rc.1-1", "4.2"},
		{"rabbitmq", "erlang-base", "1:25.2.3+dfsg-1", ""},
		{"redis-sentinel", "redis-sentinel", "5:7.0.15-1~deb12u10", "7.0"},
		{"redis", "valkey", "", ""},
		{"nginx", "nginx", "1.22.1-9", ""},
	} {
		recipe := Of(manifest.Service{Commands: map[manifest.Command]string{manifest.Healthy: Call + c.recipe + " healthy"}})
		got := ""
		if SetsSeries(recipe, c.name) {
			got = Series(recipe, c.version)
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
