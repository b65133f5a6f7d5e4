package driver

import (
	"context"
	"fmt"
	"net/url"
	"strings"
)

// checkLocal returns an error if the env file points one of these settings at another host, whose answers would
// say nothing about this one. A value is a URL, a host, or the directory of a socket.
func (in *Instance) checkLocal(ctx context.Context, keys []string) error {
	for _, key := range keys {
		host := in.Getenv(key)
		if u, err := url.Parse(host); err == nil && u.Host != "" {
			host = u.Hostname()
		}
		if host == "" || strings.ContainsAny(host, "/@") || in.Getenv("ASSUME_LOCAL") == "yes" || in.IsLocal(ctx, Dialable(host)) {
			continue
		}
		return fmt.Errorf("%s in %s leads to %s, which is no address of this host: correct or remove it; behind NAT or in a container, set ASSUME_LOCAL=yes", key, in.EnvFile(), host)
	}
	return nil
}
