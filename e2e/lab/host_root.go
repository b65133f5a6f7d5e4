package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// This file installs the Debian systems that hosts boot. Raise the number in a system's name whenever its files change.

// loginPackages give an administrator a session of logind, and sudo.
const loginPackages = "systemd,dbus,procps,libpam-systemd,sudo"

// finishRoot adds the administrator, and removes the apt sources, which the hosts cannot reach.
const finishRoot = `rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*; mkdir -p /var/log/journal
useradd --create-home --shell /bin/bash ` + admin + `
echo '` + admin + ` ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin
ssh-keygen -q -t ed25519 -N '' -C lab -f ` + adminKey + `
install -D -m 644 ` + adminKey + `.pub ~` + admin + `/.ssh/authorized_keys
`

// trimBoot leaves only the journal, D-Bus, logind and sshd among the units that start at boot.
const trimBoot = `cd /lib/systemd/system; rm -rf *.wants /etc/systemd/system/*.wants
mkdir sysinit.target.wants multi-user.target.wants
ln -s ../systemd-journald.service ../systemd-journal-flush.service ../dbus.socket sysinit.target.wants
ln -s ../systemd-logind.service multi-user.target.wants
systemctl enable --quiet ssh.service`

// HostRoot returns the files of a minimal Debian with systemd and sshd.
func (b *Builder) HostRoot(ctx context.Context) (string, error) {
	return b.keptRoot("debian-host-2", func(root string) error {
		env, err := AptEnv(ctx, root)
		if err != nil {
			return err
		}
		// The newest OpenSSH would not allow the old builds of OpenSSL that tests install.
		ssh, _, err := buildsIn(ctx, env, []string{"openssh-server", "openssh-sftp-server", "openssh-client"})
		if err != nil {
			return err
		}
		if err := bootstrap(ctx, root, "--variant=minbase", "--include="+loginPackages+","+strings.Join(ssh, ",")); err != nil {
			return err
		}
		return runInRoot(ctx, root, finishRoot+trimBoot)
	})
}

// stockPackages are those that administrators commonly add to Debian's standard ones.
const stockPackages = "openssh-server,cron,logrotate,rsyslog,exim4-daemon-light,needrestart,unattended-upgrades,apt-listchanges," +
	"packagekit,polkitd,fail2ban,python3-systemd,nftables,prometheus-node-exporter,tmux,curl"

// maskShared masks the units that would change the kernel or the disks, which a host shares with this machine.
// apt's timers fire at a random time, so a test that wants their jobs starts them.
const maskShared = `systemctl mask --quiet systemd-{binfmt,firstboot,modules-load,pstore,random-seed,remount-fs,sysctl}.service \
	{dev-{hugepages,mqueue},sys-{fs-fuse-connections,kernel-{config,debug,tracing}}}.mount proc-sys-fs-binfmt_misc.automount \
	{modprobe@,e2scrub_reap,console-getty}.service getty.target {fstrim,e2scrub_all,apt-daily,apt-daily-upgrade}.timer`

// stockUpdates is the directory of a stock root that holds the newest builds of its outdated packages.
const stockUpdates = "/srv/updates"

// StockRoot returns the files of a server as Debian's installer and its administrators leave it, with each package
// in the oldest build on offer. Repository.OfferStockUpdates offers the newest.
func (b *Builder) StockRoot(ctx context.Context) (string, error) {
	return b.keptRoot("debian-stock-1", func(root string) error {
		err := bootstrap(ctx, root, "--variant=standard", `--aptopt=APT::Install-Recommends "true"`, "--include="+loginPackages+","+stockPackages)
		if err != nil {
			return err
		}
		if err := outdate(ctx, root); err != nil {
			return err
		}
		return runInRoot(ctx, root, finishRoot+maskShared)
	})
}

// outdate downgrades each package of root to its oldest build, and keeps the newest in stockUpdates.
func outdate(ctx context.Context, root string) error {
	env, err := AptEnv(ctx, root)
	if err != nil {
		return err
	}
	names, err := Output(ctx, "/", nil, "dpkg-query", "--admindir", root+"/var/lib/dpkg", "--show", "--showformat", "${Package} ")
	if err != nil {
		return err
	}
	oldest, newest, err := buildsIn(ctx, env, strings.Fields(names))
	if err != nil {
		return err
	}
	downloads := map[string][]string{} // by directory
	for i := range oldest {
		if oldest[i] != newest[i] {
			downloads["/srv/oldest"] = append(downloads["/srv/oldest"], oldest[i])
			downloads[stockUpdates] = append(downloads[stockUpdates], newest[i])
		}
	}
	for dir, builds := range downloads {
		if err := os.MkdirAll(root+dir, 0o755); err != nil {
			return err
		}
		if _, err := Output(ctx, root+dir, env, "apt-get", append([]string{"download", "-qq"}, builds...)...); err != nil {
			return err
		}
	}
	return runInRoot(ctx, root, withoutStart+`cp /var/lib/apt/extended_states /srv/oldest
NEEDRESTART_SUSPEND=1 apt-get install -y -qq --allow-downgrades --no-remove -o DPkg::Options::=--force-unsafe-io /srv/oldest/*.deb >&2
mv /srv/oldest/extended_states /var/lib/apt; rm -r /srv/oldest`)
}

// OfferStockUpdates offers Debian's updates for a root from StockRoot, and returns their number.
func (r *Repository) OfferStockUpdates(ctx context.Context, root string) (int, error) {
	files, err := filepath.Glob(root + stockUpdates + "/*.deb")
	if err != nil {
		return 0, err
	}
	return len(files), r.PublishFiles(ctx, files...)
}

// keptRoot returns a directory that install has filled. That takes minutes, so it is kept in .build until `make clean`.
func (b *Builder) keptRoot(name string, install func(root string) error) (string, error) {
	if err := checkRelease(); err != nil {
		return "", err
	}
	kept := filepath.Join(b.root, ".build", name+OnDebian("", "-trixie"))
	_, err := b.Once(name, func(string) error {
		lock, err := lockRoot(kept)
		if err != nil {
			return err
		}
		defer lock.Close()
		if _, err := os.Stat(kept); err == nil {
			return nil
		}
		partial := fmt.Sprint(kept, ".", os.Getpid())
		if err := os.MkdirAll(partial, 0o755); err != nil {
			return err
		}
		if err := install(partial); err != nil {
			return err
		}
		return os.Rename(partial, kept)
	})
	return kept, err
}

// bootstrap installs Debian with these options of mmdebstrap. dpkg skips its syncs meanwhile.
func bootstrap(ctx context.Context, root string, options ...string) error {
	args := append(options, "--quiet", "--dpkgopt=force-unsafe-io", hostSuite(), root)
	if _, err := Output(ctx, "/", nil, "mmdebstrap", args...); err != nil {
		return err
	}
	return os.Remove(root + "/etc/dpkg/dpkg.cfg.d/99mmdebstrap")
}

// runInRoot runs a bash script in a system that is not booted. It sees no process and no network of this machine.
func runInRoot(ctx context.Context, root, script string) error {
	_, err := Output(ctx, "/", []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, "unshare", "--net", "--pid", "--mount", "--fork",
		"--kill-child", "chroot", root, "bash", "-ec", "mount -t proc proc /proc\n"+script)
	return err
}

// lockRoot waits until no other process installs that root, and keeps others from it until the file is closed.
func lockRoot(kept string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(kept), 0o755); err != nil {
		return nil, err
	}
	lock, err := os.Create(kept + ".lock")
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}
