package config

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// Shown returns the settings in effect, for a support bundle. It is an allow-list: a setting that
// may hold a secret appears only as "(set)", or as a URL's scheme and host.
func (c Config) Shown() map[string]string {
	token := ""
	if c.JoinToken != "" {
		token = "(set)"
	}
	return map[string]string{
		"data-dir": c.DataDir, "listen": c.Listen, "raft-listen": c.RaftListen, "advertise": c.Advertise, "name": c.Name,
		"join": origin(c.Join), "join-token": token, "join-token-file": c.JoinTokenFile, "observer": strconv.FormatBool(c.Observer),
		"max-voters":  strconv.Itoa(c.MaxVoters),
		"trusted-key": fmt.Sprintf("(%d set)", len(c.TrustedKeys)), "allow-unsigned": strconv.FormatBool(c.AllowUnsigned),
		"api-cert": c.APICert, "api-key": c.APIKey, "cli-path": c.CLIPath,
		"restart": c.Restart, "supervised": strconv.FormatBool(c.Supervised),
		"drain-hook": c.DrainHook, "post-hook": c.PostHook, "service-root": c.ServiceRoot,
		"metrics-public": strconv.FormatBool(c.MetricsPublic), "cors-origin": strings.Join(c.CORSOrigins, " "),
		"trusted-proxy":  strings.Trim(fmt.Sprint(c.Proxies), "[]"),
		"trace-endpoint": origin(c.Traces.URL), "trace-ratio": fmt.Sprint(c.Traces.Ratio),
		"log-level": c.LogLevel, "log-format": c.LogFormat, "trouble-grace": c.TroubleGrace.String(),
	}
}

// origin returns a URL's scheme and host.
func origin(text string) string {
	if text == "" {
		return ""
	}
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		return u.Scheme + "://" + u.Host
	}
	return "(set)"
}
