package recipe

import "cmp"

// Partner returns the unit that a recipe's probe needs beside the service's own, or "". env holds the service's settings.
func Partner(recipe string, env []string) string {
	if recipe != "haproxy" {
		return ""
	}
	unit := cmp.Or(Process{Env: env}.Getenv("KEEPALIVED_UNIT"), "keepalived.service")
	if unit == "none" {
		return ""
	}
	return unit
}
