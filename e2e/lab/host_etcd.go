package lab

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// Changes of Debian's etcd-server, for Repository.Rebuild. A build asks for its reboot only once, and not again after an undo.
const (
	EtcdNeedsReboot = `sed -i "1a [ -e /var/lib/etcd-$1 ] || touch /var/lib/etcd-$1 /run/reboot-required" DEBIAN/postinst`
	EtcdPanics      = `printf '#!/bin/sh\necho "panic: nil map" >&2; exit 2\n' > usr/bin/etcd`
)

// EtcdEstate is a Network on which every three consecutive hosts are one cluster of Debian's etcd. All hosts are members
// of one Theseus, have registered etcd, and are enabled with undo. etcd writes the events that Outages reads.
type EtcdEstate struct {
	*Network
	DebianPatch // of OpenSSL; its newest build is on offer
	Clusters    []*Network
	Apt         *Repository
	Admin       *HostAPI
	Password    string
}

const etcdEstateStart = `mkdir -p /etc/systemd/system/etcd.service.d
cat > /etc/systemd/system/etcd.service.d/events.conf <<END
[Service]
ExecStartPost=+/usr/local/bin/event "ready etcd"
ExecStop=+/usr/local/bin/event "stop etcd"
END
systemctl daemon-reload; systemctl start etcd; theseus service register --yes; theseus host enable --undo`

// InstallEtcdEstate sets the hosts up with the binaries in bin. root is the directory that was passed to BootNetwork.
func (n *Network) InstallEtcdEstate(ctx context.Context, root, bin string) (e *EtcdEstate, err error) {
	e = &EtcdEstate{Network: n, Apt: n.NewSecurityRepository()}
	openSSL := OnDebian([]string{"libssl3"}, []string{"libssl3t64", "openssl-provider-legacy"})
	if e.DebianPatch, err = n.InstallDebian(ctx, root, e.Apt, []string{"etcd-server", "etcd-client"}, openSSL); err != nil {
		return nil, err
	}
	if err := n.InstallEvents(ctx); err != nil {
		return nil, err
	}
	if e.Password, err = n.SetUpTheseus(ctx, bin); err != nil {
		return nil, err
	}
	if e.Admin, err = n.API(e.Password); err != nil {
		return nil, err
	}
	for hosts := range slices.Chunk(n.Names(), 3) {
		cluster := n.Part(hosts...)
		e.Clusters = append(e.Clusters, cluster)
		const election = 3 * time.Second // a busy machine must not move a leader
		if err := cluster.Each(ctx, cluster.EtcdSettings(election)+etcdEstateStart); err != nil {
			return nil, err
		}
	}
	return e, e.Admin.AwaitClusters(ctx, "etcd", len(n.Hosts))
}

// OfferEtcd offers the next build of etcd-server, with a change such as EtcdPanics. It returns the suffix of the version.
func (r *Repository) OfferEtcd(ctx context.Context, change string) (suffix string, err error) {
	earlier, err := filepath.Glob(filepath.Join(r.dir, "etcd-server_*.deb"))
	if err != nil {
		return "", err
	}
	suffix = fmt.Sprint("u", len(earlier)+1)
	return suffix, r.Rebuild(ctx, "etcd-server", suffix, change)
}
