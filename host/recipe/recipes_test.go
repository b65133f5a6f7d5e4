package recipe

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/staging/pack"
)

// sources lists, for each recipe, the file names that apt-get download produces, and one file from each
// directory of those packages.
var sources = map[string]map[string][]string{
	"etcd":  {"etcd-server_3.4.23-4+b4_amd64.deb": {"usr/bin/etcd"}, "etcd-client_3.4.23-4+b4_amd64.deb": {"usr/bin/etcdctl"}},
	"redis": {"redis-tools_5%3a7.0.15-1~deb12u10_amd64.deb": {"usr/bin/redis-check-rdb", "usr/bin/redis-cli"}},
	"postgresql": {
		"postgresql-15_15.20-0+deb12u1_amd64.deb":        {"usr/lib/postgresql/15/bin/postgres", "usr/share/postgresql/15/postgres.bki"},
		"postgresql-client-15_15.20-0+deb12u1_amd64.deb": {"usr/lib/postgresql/15/bin/psql", "usr/share/postgresql/15/psqlrc.sample"},
	},
	"patroni": {
		"postgresql-15_15.20-0+deb12u1_amd64.deb":        {"usr/lib/postgresql/15/bin/postgres", "usr/share/postgresql/15/postgres.bki"},
		"postgresql-client-15_15.20-0+deb12u1_amd64.deb": {"usr/lib/postgresql/15/bin/psql", "usr/share/postgresql/15/psqlrc.sample"},
	},
	"nginx":     {"nginx_1.22.1-9+deb12u12_amd64.deb": {"usr/sbin/nginx"}},
	"haproxy":   {"haproxy_2.6.12-1+deb12u4_amd64.deb": {"usr/sbin/haproxy"}},
	"pgbouncer": {"pgbouncer_1.18.0-1+deb12u1_amd64.deb": {"usr/sbin/pgbouncer"}},
	"podman":    {"image.tar": nil},
	"nats":      {"nats-server_2.9.10-1+b3_amd64.deb": {"usr/sbin/nats-server"}},
	"galera": {
		"mariadb-server_1%3a10.11.19-0+deb12u1_amd64.deb":      {"usr/share/mysql/wsrep_notify", "usr/lib/mysql/plugin/auth_ed25519.so", "usr/lib/mysql/plugin/file_key_management.so", "usr/lib/mysql/plugin/server_audit.so"},
		"mariadb-server-core_1%3a10.11.19-0+deb12u1_amd64.deb": {"usr/sbin/mariadbd", "usr/bin/mariadb-upgrade", "usr/share/mysql/english/errmsg.sys"},
		"mariadb-client_1%3a10.11.19-0+deb12u1_amd64.deb":      {"usr/bin/mariadb-dump"},
		"mariadb-client-core_1%3a10.11.19-0+deb12u1_amd64.deb": {"usr/bin/mariadb", "usr/bin/mariadb-check"},
	},
	"zookeeper": {"libzookeeper-java_3.8.0-11+deb12u2_all.deb": {"usr/share/java/zookeeper.jar", "usr/share/java/zookeeper-jute.jar"}},
	"rabbitmq":  {"rabbitmq-server_3.10.8-1.1+deb12u1_all.deb": {"usr/lib/rabbitmq/bin/rabbitmq-script-wrapper"}},
	"generic":   {"dist/myservice": nil},
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// archiveOf returns a .tar.gz of empty files. The builder also accepts it as a .deb.
func archiveOf(t *testing.T, names []string) []byte {
	var packed bytes.Buffer
	gz := gzip.NewWriter(&packed)
	w := tar.NewWriter(gz)
	for _, name := range names {
		check(t, w.WriteHeader(&tar.Header{Name: "./" + name, Mode: 0o755}))
	}
	check(t, w.Close(), gz.Close())
	return packed.Bytes()
}

func TestRecipes_Build(t *testing.T) {
	for _, name := range Names() {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			text, err := Text(name)
			check(t, err, os.WriteFile("recipe.yaml", text, 0o644))
			for file, content := range sources[name] {
				check(t, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, archiveOf(t, content), 0o644))
			}
			check(t, pack.BuildFile(t.Context(), "package.zip", "recipe.yaml", pack.Options{}))
			_, err = staging.VerifyFile(t.Context(), "package.zip", archivefile.DefaultLimits(), staging.Trust{AllowUnsigned: true})
			check(t, err)
		})
	}
}

// TestRecipes_Commands checks the syntax of each command, including those in commented-out fields.
func TestRecipes_Commands(t *testing.T) {
	optional := regexp.MustCompile(`(?m)^( *)# ((from|rollback|timeout|user|leader|hand-over|safe-to-stop|check|backup|drain|undrain|before-rollback|after-start|prepare|unprepare|finalize|rank|cluster): )`)
	for _, name := range Names() {
		text, err := Text(name)
		check(t, err)
		source, err := manifest.ParseSource(optional.ReplaceAll(text, []byte("$1$2")), "")
		check(t, err)
		for _, s := range source.Services {
			for c, line := range s.Commands {
				if out, err := exec.Command("/bin/sh", "-nc", line).CombinedOutput(); err != nil {
					t.Errorf("%s, %s: %v: %s", s.Name, c, err, out)
				}
			}
		}
	}
}
