package recipe

import (
	"fmt"

	"github.com/theseusd/theseus/model/manifest"
)

// lowest holds the oldest version for which the code of each recipe's service is written, as running-version reports it.
// podman is missing, because it reports the version of the container's image.
var lowest = map[string]struct{ product, version string }{
	"etcd":           {"etcd", "3.3"},
	"galera":         {"MariaDB", "10.4"},
	"haproxy":        {"HAProxy", "2.0"},
	"nats":           {"NATS", "2.9"},
	"nginx":          {"nginx", "1.10"},
	"patroni":        {"PostgreSQL", "10"},
	"pgbouncer":      {"PgBouncer", "1.12"},
	"postgresql":     {"PostgreSQL", "12"},
	"rabbitmq":       {"RabbitMQ", "3.9"},
	"redis":          {"Redis", "6.0"},
	"redis-sentinel": {"Redis", "6.0"},
	"zookeeper":      {"ZooKeeper", "3.5"},
}

// TooOld says that a running version is below the lowest one of a recipe, or returns "". An unknown version passes.
func TooOld(recipe, version string) string {
	needed, known := lowest[recipe]
	numbers := leading(version, 3)
	if !known || numbers == "" || !manifest.Lower(numbers, needed.version) {
		return ""
	}
	return fmt.Sprintf("the recipe %s is for %s %s and later, and this instance runs %s", recipe, needed.product, needed.version, numbers)
}
