package lab

import (
	"context"
	"os"
	"path/filepath"
)

// Debian13Source is the entry of apt's sources for the repository of OfferDebian13.
const Debian13Source = "Types: deb\nURIs: file:" + SharedDir + "/trixie\nSuites: ./\nTrusted: yes\n"

// downloadUpgrade fetches the packages of a full upgrade for the package database $1. It keeps those of earlier calls.
const downloadUpgrade = `mkdir -p "${APT_CONFIG%/*}/archives/partial"
apt-get autoclean -qq -o Dir::Cache::archives=archives
apt-get full-upgrade tzdata-legacy systemd-cryptsetup -qq --download-only -o Dir::Cache::archives=archives \
	-o Dir::State::status="$1" -o Debug::NoLocking=true -o APT::Install-Recommends=true`

// OfferDebian13 publishes the packages of Debian 13 that an upgrade of a host with Debian 12 needs. The downloads are kept beside its root.
func (n *Network) OfferDebian13(ctx context.Context, h *Host) error {
	if _, err := h.Run(ctx, "cp /var/lib/dpkg/status "+SharedDir+"/status"); err != nil {
		return err
	}
	dir := filepath.Join(filepath.Dir(h.root), "debian-13-upgrade")
	env := append(os.Environ(), "APT_CONFIG="+dir+"/apt.conf")
	if _, err := Output(ctx, "/", env, "sh", "-ec", fetchOtherLists, "sh", machineSuite(), "trixie"); err != nil {
		return err
	}
	if _, err := Output(ctx, "/", env, "sh", "-ec", downloadUpgrade, "sh", n.shared("status")); err != nil {
		return err
	}
	files, err := filepath.Glob(dir + "/archives/*.deb")
	if err != nil {
		return err
	}
	r := n.NewRepository()
	r.dir = n.shared("trixie")
	return r.PublishFiles(ctx, files...)
}
