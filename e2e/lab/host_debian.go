package lab

import (
	"context"
	"os"
	"path/filepath"
	"strings"
)

// debianDownload is a script that runs on this machine. It resolves dependencies against the packages that the
// hosts have installed.
const debianDownload = `mkdir -p base/partial oldest newest
apt-get install -qq --download-only --reinstall --no-install-recommends -o Dir::State::status="$ROOT/var/lib/dpkg/status" -o Dir::Cache="$PWD" -o Dir::Cache::archives=base \
	-o Debug::NoLocking=true -o APT::Sandbox::User=root $PACKAGES
[ -z "$OLDEST" ] || { (cd oldest; apt-get download -qq $OLDEST); (cd newest; apt-get download -qq $NEWEST); }
for build in $OLDEST; do rm -f base/"${build%%=*}"_*.deb; done`

// withoutStart keeps maintainer scripts from starting or restarting services.
const withoutStart = `printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d; trap 'rm /usr/sbin/policy-rc.d' EXIT
export DEBIAN_FRONTEND=noninteractive
`

const debianInstall = withoutStart + `shopt -s nullglob
apt-get install -y -qq --no-install-recommends --allow-downgrades /share/debs/{base,oldest}/*.deb > install.log || { tail install.log; exit 1; }
systemctl try-restart ssh.service systemd-logind.service # or they would run old code
echo '` + RepositorySource + `' > /etc/apt/sources.list`

// DebianPatch is the oldest and the newest build of some of Debian's packages, as NAME=VERSION.
type DebianPatch struct{ Oldest, Newest []string }

// InstallDebian installs Debian's packages on each host, and starts no service. For the packages in patch, it
// installs the oldest builds and makes apt offer the newest. root is the directory that was passed to BootNetwork.
func (n *Network) InstallDebian(ctx context.Context, root string, apt *Repository, packages, patch []string) (p DebianPatch, err error) {
	env, err := AptEnv(ctx, root)
	if err != nil {
		return p, err
	}
	if p.Oldest, p.Newest, err = buildsIn(ctx, env, patch); err != nil {
		return p, err
	}
	dir := filepath.Join(n.Shared, "debs")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return p, err
	}
	env = append(env, "PACKAGES="+strings.Join(packages, " ")+" "+strings.Join(patch, " "),
		"OLDEST="+strings.Join(p.Oldest, " "), "NEWEST="+strings.Join(p.Newest, " "))
	if _, err := Output(ctx, dir, env, "sh", "-ec", debianDownload); err != nil {
		return p, err
	}
	newest, _ := filepath.Glob(dir + "/newest/*.deb") // the pattern is valid
	if err := apt.PublishFiles(ctx, newest...); err != nil {
		return p, err
	}
	return p, n.Each(ctx, debianInstall)
}

// Installed returns a script that succeeds on a host that has the newest builds.
func (p DebianPatch) Installed() string {
	return "for build in " + strings.Join(p.Newest, " ") + `; do dpkg-query --show --showformat '${Package}=${Version}\n' ${build%%=*} | grep -xF $build; done`
}
