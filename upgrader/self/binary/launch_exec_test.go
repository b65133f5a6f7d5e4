package binary

import (
	"slices"
	"testing"
)

// These secrets must be dropped: the member no longer needs them, and a process's environment can
// be read from /proc.
func TestDaemonEnv_DropsSecrets(t *testing.T) {
	got := daemonEnv([]string{"NOTIFY_SOCKET=/run/x", "THESEUS_ADMIN_PASSWORD=secret", "THESEUS_JOIN_TOKEN=secret", "THESEUS_INHERIT={}", "THESEUS_NAME=n1"})
	if want := []string{"NOTIFY_SOCKET=/run/x", "THESEUS_NAME=n1"}; !slices.Equal(got, want) {
		t.Errorf("daemonEnv = %v", got)
	}
}

// A daemon restarted by the watcher needs these variables to deliver notifications and traces.
func TestEnv_KeepsProxyAndOTLP(t *testing.T) {
	wants := []string{"HTTPS_PROXY=http://proxy", "https_proxy=http://proxy", "HTTP_PROXY=http://proxy", "http_proxy=http://proxy",
		"NO_PROXY=localhost", "OTEL_EXPORTER_OTLP_ENDPOINT=http://collector", "OTEL_EXPORTER_OTLP_TRACES_HEADERS=a=b"}
	if got := ChildEnv(append(wants, "AWS_SECRET_ACCESS_KEY=secret")); !slices.Equal(got, wants) {
		t.Errorf("Env = %q", got)
	}
}
