package natural

import "testing"

func TestNearest(t *testing.T) {
	names := []string{"openssl", "openssh", "libssl3", "etcd", "postgresql-15", "NetworkManager"}
	for typed, want := range map[string]string{
		"opensl": "openssl", "ectd": "etcd", "libssl": "libssl3", "postgres": "postgresql-15", "networkmanager": "NetworkManager", "nginx": "",
	} {
		if got := Nearest(typed, names); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
}
