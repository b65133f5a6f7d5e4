package main

import (
	"net"
	"net/url"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// keepAddress prefers the recorded host to a guessed one, if it may still be valid. It also prefers it to an
// edited one after the exec of a turn, because the other members expect this one back at its old address.
func (d *daemon) keepAddress(id string) {
	recorded := d.recordedHost(id)
	if !d.conf.Guessed {
		if recorded != "" && recorded != d.conf.Advertise && d.inherited.Again && d.hasTurn(id) {
			d.log.Warn("keeping the advertised host of the running member",
				"host", recorded, "setting", d.conf.Advertise)
			d.conf.Advertise = recorded
			d.overridden = true
		}
		return
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		d.log.Warn("could not list the addresses of this host", "error", err)
	}
	if host := chooseHost(recorded, d.conf.Advertise, addresses); host != d.conf.Advertise {
		d.log.Info("keeping the recorded advertised host; --advertise changes it", "host", host, "default-route", d.conf.Advertise)
		d.conf.Advertise = host
	}
}

// recordedHost returns the host of a member's recorded API address, or "" if that cannot be read.
func (d *daemon) recordedHost(id string) string {
	m, err := fsm.Read(d.store, func(v *fsm.View) (model.Member, error) { return v.Member(id) })
	if err != nil {
		return ""
	}
	api, err := url.Parse(m.API)
	if err != nil {
		return ""
	}
	return api.Hostname()
}

// hasTurn reports whether the records show a member's turn. Its recorded address is then up to date.
func (d *daemon) hasTurn(id string) bool {
	p, err := ledger.Look(d.store)
	if err != nil {
		return false
	}
	up := p.OwnOrRelease()
	return up != nil && up.TurnOf(id) != nil
}

// chooseHost chooses between the recorded host ("" if none) and a guessed one.
func chooseHost(recorded, guess string, here []net.Addr) string {
	ip := net.ParseIP(recorded)
	local := func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) }
	switch {
	case recorded == "" || ip != nil && ip.IsLoopback():
		return guess
	case ip == nil, net.ParseIP(guess).IsLoopback(), slices.ContainsFunc(here, local):
		return recorded // keep the record: it is a host name, or the network is down, or only the default route changed
	}
	return guess
}
