package recipe

import (
	"regexp"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// seriesRule says which deb and rpm packages carry a service's version, and how many of its numbers name a series.
type seriesRule struct {
	packages string // a regular expression for the whole name
	numbers  int
}

const (
	postgresPackages = `postgresql(-\d+|\d*-server)`
	redisPackages    = `(redis|valkey)(-server|-sentinel)?`
)

// seriesRules has the services whose data or protocol may change with a series.
var seriesRules = map[string]seriesRule{
	"etcd":           {`etcd(-server)?`, 2},
	"galera":         {`(?i:mariadb)[\d.]*-server(-[\d.]+)?`, 2},
	"nats":           {`nats-server`, 2},
	"patroni":        {`patroni|` + postgresPackages, 1},
	"postgresql":     {postgresPackages, 1},
	"rabbitmq":       {`rabbitmq-server`, 2},
	"redis":          {redisPackages, 2},
	"redis-sentinel": {redisPackages, 2},
	"zookeeper":      {`zookeeper|libzookeeper-java`, 2},
}

// Of returns the recipe that a manifest's healthy or check command calls, or "".
func Of(m manifest.Service) string {
	_, rest, _ := strings.Cut(m.Commands[manifest.Healthy]+"\n"+m.Commands[manifest.Check], Call)
	recipe, _, _ := strings.Cut(rest, " ")
	return recipe
}

// SetsSeries reports whether the version of a deb or rpm package is that of a recipe's service. The package of the
// unit's program may not be: that is often an interpreter or a wrapper. name may end in a colon and an architecture.
func SetsSeries(recipe, name string) bool {
	name, _, _ = strings.Cut(name, ":")
	rule, known := seriesRules[recipe]
	return known && regexp.MustCompile(`^(`+rule.packages+`)$`).MatchString(name)
}

// upstream matches the makers' numbers in a package's version. Debian writes a downgrade as 4.0+really3.9.
var upstream = lazyregexp.New(`^(?:\d+:)?(?:.*really\.?)?(\d+(?:\.\d+)*)`)

// Series returns the release series of a deb's or rpm's version, such as 15 for PostgreSQL and 3.5 for etcd. It
// returns "" if the recipe has no series, or the version no number.
func Series(recipe, version string) string { return leading(version, seriesRules[recipe].numbers) }

func leading(version string, n int) string {
	found := upstream.FindStringSubmatch(version)
	if found == nil {
		return ""
	}
	numbers := strings.Split(found[1], ".")
	return strings.Join(numbers[:min(len(numbers), n)], ".")
}

// OfPackage returns a recipe for which SetsSeries is true, or "". All such recipes agree on the series.
func OfPackage(name string) string {
	for recipe := range seriesRules {
		if SetsSeries(recipe, name) {
			return recipe
		}
	}
	return ""
}

// SeriesStep returns the series before and after an update. Without a recipe, the series of 1.22.1 is 1.22, and that of
// 252.38 is 252.
func SeriesStep(recipe, from, to string) (before, after string) {
	n := seriesRules[recipe].numbers
	if n == 0 {
		n = max(1, strings.Count(leading(from, 3), "."), strings.Count(leading(to, 3), "."))
	}
	return leading(from, n), leading(to, n)
}
