// Package theseus holds the files that `theseus setup` installs on a host without the deb or rpm.
// The programs are in cmd, and the Go client is package client.
package theseus

import "embed"

// HostFiles are the units and the sample configuration, by their paths in the source.
//
//go:embed docs/config.yaml docs/systemd/theseusd.service deploy/package/*.conf deploy/package/theseus-service-helper.*
var HostFiles embed.FS
