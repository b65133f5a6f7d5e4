package recipe

import (
	"regexp"
	"slices"
)

// laterParts matches, by recipe, the packages with programs or modules that its service starts or loads only when it needs them.
var laterParts = map[string]string{
	"galera":     `galera.*|mariadb.*`,
	"nginx":      `libnginx-mod-.*`,
	"patroni":    `postgresql.*`,
	"podman":     `podman|conmon|crun|runc|netavark`,
	"postgresql": `postgresql.*`,
	"rabbitmq":   `erlang.*|esl-erlang`,
}

// Owns reports whether a package is a part of a recipe's service, even if no process shows that.
func Owns(recipe, name string) bool {
	parts, known := laterParts[recipe]
	return SetsSeries(recipe, name) || known && regexp.MustCompile(`^(`+parts+`)(:.*)?$`).MatchString(name)
}

// DrainWearsOff reports whether a recipe's drain prepares the stop only for the moment, as a checkpoint does.
func DrainWearsOff(recipe string) bool {
	return slices.Contains([]string{"nginx", "patroni", "postgresql", "redis"}, recipe)
}
