package lab

import (
	"context"
	"os"
	"slices"
	"strings"
)

// patroniDebs is the directory of a root that keeps the debs of its Patroni stack, as debianDownload has sorted them.
const patroniDebs = "/srv/debs"

var patroniPackages = []string{"etcd-server", "etcd-client", "patroni", "python3-etcd", "pgbouncer", "haproxy", "keepalived"}

// installPatroni enables no service. etcd becomes a program outside apt, as most playbooks install it.
const installPatroni = withoutStart + `cd ` + patroniDebs + `; shopt -s nullglob
for deb in base/etcd-*.deb; do dpkg-deb --extract $deb etcd; rm $deb; done
mv etcd/usr/bin/* /usr/local/bin; rm -rf etcd *.bin /var/lib/man-db/auto-update
useradd --system etcd
echo 'create_main_cluster = false' | install -Dm 644 /dev/stdin /etc/postgresql-common/createcluster.d/lab.conf
NEEDRESTART_SUSPEND=1 apt-get install -y -qq --no-install-recommends --allow-downgrades -o DPkg::Options::=--force-unsafe-io \
	./{base,oldest}/*.deb >&2
rm -f /etc/systemd/system/*.wants/{postgresql,patroni,pgbouncer,haproxy,keepalived,docker}.*
echo '` + RepositorySource + `' > /etc/apt/sources.list`

// PatroniRoot returns a StockRoot with the programs of a PatroniStack. PostgreSQL and containerd have their oldest builds.
func (b *Builder) PatroniRoot(ctx context.Context) (string, error) {
	base, err := b.StockRoot(ctx)
	if err != nil {
		return "", err
	}
	docker := append(OnDebian(nil, []string{"docker-cli"}), "docker.io", "iptables", "busybox-static")
	return b.keptRoot("debian-patroni-1", func(root string) error {
		return addPatroni(ctx, base, root, docker, append(postgresPackages(), "containerd"))
	})
}

// SmallPatroniRoot returns a HostRoot with the programs of a PatroniStack, except for Docker.
func (b *Builder) SmallPatroniRoot(ctx context.Context) (string, error) {
	base, err := b.HostRoot(ctx)
	if err != nil {
		return "", err
	}
	return b.keptRoot("debian-small-patroni-1", func(root string) error { return addPatroni(ctx, base, root, postgresPackages(), nil) })
}

func postgresPackages() []string {
	major := OnDebian("15", "17")
	return []string{"postgresql-" + major, "postgresql-client-" + major, "libpq5"}
}

// addPatroni fills root with a copy of base, the stack and more packages. Those in outdated get their oldest builds.
func addPatroni(ctx context.Context, base, root string, more, outdated []string) error {
	if _, err := Output(ctx, "/", nil, "cp", "--archive", "--reflink=auto", base+"/.", root); err != nil {
		return err
	}
	env, err := AptEnv(ctx, root)
	if err != nil {
		return err
	}
	oldest, newest, err := buildsIn(ctx, env, outdated)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(root+patroniDebs, 0o755); err != nil {
		return err
	}
	if _, err := os.Stat(root + "/usr/bin/curl"); err != nil { // a stock root keeps its old build
		more = append(more, "curl")
	}
	env = append(env, "PACKAGES="+strings.Join(slices.Concat(patroniPackages, more, oldest), " "),
		"OLDEST="+strings.Join(oldest, " "), "NEWEST="+strings.Join(newest, " "))
	if _, err := Output(ctx, root+patroniDebs, env, "sh", "-ec", debianDownload); err != nil {
		return err
	}
	return runInRoot(ctx, root, installPatroni)
}
