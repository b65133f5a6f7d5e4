package undo

import (
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/model"
)

func TestWhyUnsafe(t *testing.T) {
	for one, safe := range map[model.PackageChange]bool{
		{Name: "postgresql-15", From: "15.18-0+deb12u1", To: "15.20-0+deb12u1"}: true,
		{Name: "postgresql-16", To: "16.1-1"}:                                   false,
		{Name: "etcd-server", From: "3.4.23-4", To: "3.5.16-4"}:                 false,
		{Name: "opensearch", From: "2.19.1", To: "2.19.2"}:                      false,
		{Name: "opensearch", From: "2.19.1-1", To: "2.19.1-2"}:                  true,
		{Name: "mysql-server-8.0", From: "8.0.32-1", To: "8.0.33-1"}:            false,
		{Name: "systemd", From: "252.38-1", To: "252.39-1"}:                     true,
		{Name: "shop", From: "3.5", To: "3.6.1"}:                                false,
		{Name: "shop", From: "1", To: "2"}:                                      false,
		{Name: "linux-image-amd64", From: "6.1.1-1", To: "6.1.2-1"}:             false,
		{Name: "grub-pc", From: "2.06-1", To: "2.06-2"}:                         false,
	} {
		why, doubt := whyUnsafe(one, []apt.PackageFile{{Place: "/bin/daemon"}}, map[string]bool{"/usr/bin/daemon": true})
		if safe != (why+doubt == "") {
			t.Errorf("%v: %q", one, why+doubt)
		}
	}
}
