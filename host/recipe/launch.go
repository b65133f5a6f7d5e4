package recipe

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"
)

// Call is how a command of a manifest calls the code of a recipe.
const Call = "theseus recipe "

// Each recipe has these commands besides those of a manifest.
const (
	Probe    = "probe"    // prints an Answer
	Settings = "settings" // prints the settings that a probe uses
	Peers    = "peers"    // prints the IP addresses that the service lists for its cluster
)

// LaunchKey is the environment variable in which that code receives a Launch, as JSON.
const LaunchKey = "THESEUS_LAUNCH"

// Launch tells the code of a recipe how its service is started, and how much time it has.
type Launch struct {
	Unit string `json:",omitempty"`
	// Running is the unit's main process. Its PID is 0 if there is none. Some programs, such as Redis,
	// PostgreSQL and nginx, overwrite their own arguments and environment.
	Running Process
	// Next is the process that the unit's next start would create. Its PID is 0.
	Next Process

	Limit     time.Duration // of the whole command
	CallLimit time.Duration // of each request to the service
}

// Process is a program with its arguments, environment and working directory.
type Process struct {
	PID  int      `json:",omitempty"`
	Args []string `json:",omitempty"` // the program first
	Env  []string `json:",omitempty"` // KEY=value; a later value wins
	Dir  string   `json:",omitempty"`
}

// ProcessOf describes a running process, as far as this user may read it.
func ProcessOf(pid int) Process {
	list := func(name string) []string {
		raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
		if raw = bytes.TrimRight(raw, "\x00"); len(raw) == 0 {
			return nil
		}
		return strings.Split(string(raw), "\x00")
	}
	dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
	return Process{PID: pid, Args: list("cmdline"), Env: list("environ"), Dir: dir}
}

// Getenv returns the value of an environment variable, or "".
func (p Process) Getenv(key string) (value string) {
	for _, pair := range p.Env {
		if v, found := strings.CutPrefix(pair, key+"="); found {
			value = v
		}
	}
	return value
}

// Flag returns the value of the last of these options, written as "NAME VALUE" or "NAME=VALUE", or "". Each name
// includes its dashes.
func (p Process) Flag(names ...string) (value string) {
	for i, arg := range p.Args {
		for _, name := range names {
			if v, found := strings.CutPrefix(arg, name+"="); found {
				value = v
			} else if arg == name && i+1 < len(p.Args) {
				value = p.Args[i+1]
			}
		}
	}
	return value
}

// Answer stands, as JSON, for healthy, running-version and leader.
type Answer struct {
	Unhealthy string `json:",omitempty"` // the reason
	Version   string `json:",omitempty"`
	Leader    bool   `json:",omitempty"`
	Syncing   bool   `json:",omitempty"` // see driver.Syncing
	Full      bool   `json:",omitempty"` // see driver.Driver.Full
}

// NameOfUnit turns postgresql@15-orders.service into postgresql-15-orders.
func NameOfUnit(unit string) string {
	words := strings.FieldsFunc(strings.ToLower(strings.TrimSuffix(unit, ".service")), func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789._", r)
	})
	name := strings.Join(words, "-")
	return strings.Trim(name[:min(len(name), 63)], "._-")
}

// ImageArchive returns the file from which the command line of podman takes its image, or "".
func ImageArchive(args []string) string {
	for _, arg := range args {
		if parts := strings.Split(arg, ":"); len(parts) > 1 && (parts[0] == "docker-archive" || parts[0] == "oci-archive") {
			return parts[1]
		}
	}
	return ""
}
