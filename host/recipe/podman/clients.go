package podman

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// webPorts holds the scheme that a container's port usually speaks. Other servers would log a request as an attack.
var webPorts = map[string]string{"80": "http", "3000": "http", "8000": "http", "8080": "http", "443": "https", "8443": "https"}

// clients tries the published ports from outside the container. Its health check runs inside.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	_, c, err := inspect(ctx, in)
	if err != nil {
		return nil, err
	}
	attempts := in.ClientURLs()
	asksForPage := len(attempts) > 0 || in.Getenv("URL") != ""
	for _, key := range slices.Sorted(maps.Keys(c.HostConfig.PortBindings)) {
		port, isTCP := strings.CutSuffix(key, "/tcp")
		if !isTCP {
			continue
		}
		try := func(address string) []driver.Attempt {
			if webPorts[port] == "" {
				return []driver.Attempt{in.TryConnection(address)}
			}
			asksForPage = true
			return driver.Page{Scheme: webPorts[port], Address: address, Path: "/"}.Attempts()
		}
		for _, published := range c.HostConfig.PortBindings[key] {
			attempts = append(attempts, driver.AtListener(published.HostIP, published.HostPort, try)...)
		}
	}
	if !asksForPage {
		attempts = append(attempts, driver.Untried("a request from outside the container", "",
			"add CLIENT_URLS=http://127.0.0.1:PORT/PATH to "+in.EnvFile()))
	}
	return attempts, nil
}
