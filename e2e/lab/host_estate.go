package lab

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
)

// Part returns a view of the network that has only the named hosts. Do not close it.
func (n *Network) Part(names ...string) *Network {
	part := *n
	part.Hosts = lists.Without(n.Hosts, func(h *Host) bool { return !slices.Contains(names, h.Name) })
	return &part
}

// IdleCluster is a cluster of a service that only writes events, so that many hosts can run it on few cores.
type IdleCluster struct {
	Service, Name string
	Hosts         []string
	Budget        int // its max-unavailable
}

const idleUnit = `[Service]
ExecStartPre=/usr/local/bin/event "ready %N"
ExecStart=/bin/sleep infinity
ExecStop=/usr/local/bin/event "stop %N"

[Install]
WantedBy=multi-user.target
`

const idleInstall = `echo '` + RepositorySource + `' > /etc/apt/sources.list
apt-get update -qq; apt-get install -y -qq $SERVICE; systemctl enable --now $SERVICE
cat > $SERVICE.yaml <<END
name: $SERVICE
unit: $SERVICE.service
user: root
timeout: 5m
max-unavailable: $BUDGET
cluster: echo $CLUSTER
healthy: test -L /run/systemd/units/invocation:$SERVICE.service
drain: event "drain $SERVICE"; gate drain
undrain: gate undrain; event "undrain $SERVICE"
END
theseus service register $SERVICE.yaml --yes; THESEUS_UNDO=false theseus host enable`

// IdleDeb returns the package of an IdleCluster's service. postinst is an extra line for its postinst script.
func IdleDeb(service, version, postinst string) Deb {
	return Deb{Name: service, Version: version, Files: map[string]string{
		"/usr/lib/systemd/system/" + service + ".service": idleUnit,
		"/DEBIAN/postinst": maintainerScript("gate postinst", postinst, "event configured"),
	}}
}

// InstallIdle installs and registers version 1.0.0 of a cluster's service, and enables its hosts. Call InstallEvents and
// SetUpTheseus first.
func (n *Network) InstallIdle(ctx context.Context, apt *Repository, c IdleCluster) error {
	if err := apt.Publish(ctx, IdleDeb(c.Service, "1.0.0", "")); err != nil {
		return err
	}
	return n.Part(c.Hosts...).Each(ctx, fmt.Sprintf("SERVICE=%s CLUSTER=%s BUDGET=%d\n%s", c.Service, c.Name, c.Budget, idleInstall))
}

// Outages returns the largest set of the given hosts that was out at once, and those that are still out. A host is
// out from the event "stop UNIT" to "ready UNIT", and from "drain UNIT" to "undrain UNIT", for any of the units.
func (all Events) Outages(hosts []string, units ...string) (most, left []string) {
	open := map[Event]bool{}
	for _, e := range all {
		verb, unit, _ := strings.Cut(e.Name, " ")
		if !slices.Contains(hosts, e.Host) || !slices.Contains(units, unit) {
			continue
		}
		switch verb {
		case "stop", "drain":
			open[e] = true
		case "ready":
			delete(open, Event{e.Host, "stop " + unit})
		case "undrain":
			delete(open, Event{e.Host, "drain " + unit})
		}
		left = nil
		for cause := range open {
			left = append(left, cause.Host)
		}
		slices.Sort(left)
		left = slices.Compact(left)
		if len(left) > len(most) {
			most = left
		}
	}
	return most, left
}
