// Package recipe holds the manifests that `theseus service init` writes.
package recipe

import (
	"embed"
	"fmt"
	"slices"
	"strings"
)

//go:embed */*.yaml
var files embed.FS

// Names returns the names of the recipes.
func Names() []string {
	return []string{"etcd", "redis", "postgresql", "patroni", "pgbouncer",
		"nginx", "haproxy", "podman", "nats", "galera", "zookeeper", "rabbitmq", "generic"}
}

// KnowsCluster reports whether the code for a recipe's service has the command cluster. The manifests do not name that
// command, because an older root helper would refuse them.
func KnowsCluster(service string) bool {
	return !slices.Contains([]string{"nginx", "pgbouncer", "podman"}, service)
}

// NamesClusterByMember reports whether a recipe's service has no cluster ID, so that its answer changes with the members.
func NamesClusterByMember(service string) bool {
	return slices.Contains([]string{"redis", "redis-sentinel", "zookeeper"}, service)
}

// StartsAlone reports whether a recipe's service is known to start, and to take clients, while its other instances are down.
func StartsAlone(service string) bool {
	return slices.Contains([]string{"haproxy", "nginx", "pgbouncer", "postgresql", "redis"}, service)
}

// Balances reports whether a recipe's service passes its clients on to other services, whose drains it may follow.
func Balances(service string) bool { return service == "haproxy" || service == "nginx" }

// Text returns the manifest of a recipe.
func Text(name string) ([]byte, error) {
	text, err := files.ReadFile(name + "/" + name + ".yaml")
	if err != nil {
		return nil, fmt.Errorf("there is no recipe %q: choose one of %s", name, strings.Join(Names(), ", "))
	}
	return text, nil
}
