package rabbitmq

import (
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/internal/lists"
)

// status is the answer to cluster_status.
type status struct {
	Disk        []string `json:"disk_nodes"`
	RAM         []string `json:"ram_nodes"`
	Running     []string `json:"running_nodes"`
	Alarms      []struct{ Node, Type, Resource string }
	Partitions  map[string][]string
	Maintenance map[string]string `json:"maintenance_status"`
}

// critical is the answer to the checks that name the queues which need a node.
type critical struct {
	Queues []struct {
		Name string `json:"readable_name"`
	}
}

// spares returns an error unless the cluster is sound, and a majority of its nodes would go on serving. Khepri and
// pause_minority need that. drained says that this node is one of those under maintenance.
func (s status) spares(drained bool, envFile string) error {
	if len(s.Alarms) > 0 {
		a := s.Alarms[0]
		return fmt.Errorf("%s has an alarm (%s): remove its cause", a.Node, strings.TrimSpace(a.Type+" "+a.Resource))
	}
	for node, others := range s.Partitions {
		if len(others) > 0 {
			return fmt.Errorf("%s is partitioned from %s: restart the nodes of one side", node, strings.Join(others, ", "))
		}
	}
	all := slices.Concat(s.Disk, s.RAM)
	away := lists.Without(all, func(node string) bool {
		return slices.Contains(s.Running, node) && s.Maintenance[node] != "under maintenance"
	})
	left := len(all) - len(away)
	if !drained || !slices.ContainsFunc(away, func(node string) bool { return slices.Contains(s.Running, node) }) {
		left--
	}
	switch {
	case len(all) < 3:
		return fmt.Errorf("with %d node(s), RabbitMQ has no majority while one restarts: add nodes, or accept that with ALLOW_OUTAGE=yes in %s on each host", len(all), envFile)
	case left <= len(all)/2:
		return fmt.Errorf("only %d of %d nodes would be left; down or under maintenance: %s: start or revive it, or run 'rabbitmqctl forget_cluster_node'", left, len(all), strings.Join(away, ", "))
	}
	return nil
}

type featureFlag struct{ Name, State, Stability string }

// oldest holds the oldest release from which the makers allow a rolling upgrade to a series.
var oldest = map[string]string{"3.11": "3.10.0", "3.12": "3.11.18", "3.13": "3.12.0", "4.0": "3.13.0", "4.1": "3.13.0", "4.2": "3.13.0", "4.3": "4.2.0"}

// checkStep applies the makers' conditions for a step to another series. The new version may require any stable
// feature flag, and would not start without it. A series that oldest lacks is left to the manifest's from.
func checkStep(from, to *semver.Version, flags []featureFlag) error {
	if from.Major() == to.Major() && from.Minor() == to.Minor() {
		return nil
	}
	if first := oldest[fmt.Sprint(to.Major(), ".", to.Minor())]; first != "" && from.LessThan(semver.MustParse(first)) {
		return fmt.Errorf("RabbitMQ has no rolling upgrade from %v to %v: upgrade to %s or a later patch release first", from, to, first)
	}
	var disabled []string
	for _, f := range flags {
		if f.Name == "khepri_db" && f.State == "enabled" && from.Major() == 3 {
			return fmt.Errorf("RabbitMQ %v cannot read the Khepri store of %v: move to a new cluster instead", to, from)
		} else if f.State != "enabled" && f.Stability != "experimental" {
			disabled = append(disabled, f.Name)
		}
	}
	if len(disabled) > 0 {
		return fmt.Errorf("RabbitMQ %v may require these feature flags, which are not enabled: %s: run 'rabbitmqctl enable_feature_flag all'", to, strings.Join(disabled, ", "))
	}
	return nil
}
