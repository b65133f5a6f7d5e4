package binary

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

// The code in launch*.go covers the start of a theseusd process: the arguments and environment that one process
// passes to the next, re-execution with inherited descriptors, supervisor detection, and transient startup
// failures.

// Invocation describes how to restart the daemon with its original command line.
type Invocation struct {
	Argv []string `json:"argv"`
	Env  []string `json:"env"`
	Dir  string   `json:"dir"`

	// Open holds, by name, the sockets that stay open while the daemon is restarted, so that clients wait
	// instead of being refused.
	Open map[string]syscall.Conn `json:"-"`
}

// CurrentInvocation returns this process's Invocation. It keeps only the variables that the daemon reads, because the
// result is written to disk and others may hold secrets.
func CurrentInvocation() (Invocation, error) {
	dir, err := os.Getwd()
	if err != nil {
		return Invocation{}, fmt.Errorf("find the working directory: %w", err)
	}
	return Invocation{Argv: slices.Clone(os.Args), Env: ChildEnv(os.Environ()), Dir: dir}, nil
}

// ChildEnv returns the variables that a daemon, watcher or trial run needs. It drops unknown variables,
// per-process ones (NOTIFY_SOCKET, WATCHDOG_*, INVOCATION_ID, inherited descriptors) and first-start secrets.
func ChildEnv(env []string) []string {
	var kept []string
	for _, entry := range env {
		name, value, _ := strings.Cut(entry, "=")
		if isPassedOn(name) && (name != "GOTRACEBACK" || value != "none") {
			kept = append(kept, entry)
		}
	}
	return kept
}

// isFirstStartSecret reports whether a variable holds a secret that only a member's first start needs.
func isFirstStartSecret(name string) bool {
	return name == "THESEUS_ADMIN_PASSWORD" || name == "THESEUS_JOIN_TOKEN"
}

func isPassedOn(name string) bool {
	if name == inheritVariable || isFirstStartSecret(name) {
		return false
	}
	switch name {
	case "PATH", "HOME", "USER", "LOGNAME", "SHELL", "TZ", "TMPDIR", "LANG",
		"SSL_CERT_FILE", "SSL_CERT_DIR",
		"HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy",
		"GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GORACE",
		// Go sets GOTRACEBACK to "none" in a program with file capabilities (runtime/security_unix.go); Env drops
		// that value.
		"GOTRACEBACK":
		return true
	}
	for _, prefix := range []string{"THESEUS_", "OTEL_EXPORTER_OTLP_", "XDG_", "LC_"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}
