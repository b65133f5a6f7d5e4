package driver

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe"
)

// Instance is the service on this host. Its settings must be looked up by one goroutine at a time.
type Instance struct {
	recipe.Launch
	Stdout io.Writer
	// Getenv reads the env file and the variables of Theseus, such as THESEUS_BACKUP.
	Getenv func(key string) string

	settings []setting
	full     func(error) bool // see Driver.Full
}

// NewInstance returns an instance that has used no setting yet.
func NewInstance(l recipe.Launch, getenv func(string) string, stdout io.Writer) *Instance {
	return &Instance{Launch: l, Getenv: getenv, Stdout: stdout}
}

// Found is a value for a setting, with its origin in words such as "/etc/redis/redis.conf". An empty value
// stands for a setting that the origin lacks.
type Found struct{ Value, Origin string }

// Default is the value that a setting has if no origin has one.
func Default(value string) Found { return Found{value, "the default"} }

type setting struct {
	key string
	Found
	secret bool
}

func (s setting) String() string {
	switch {
	case s.Value == "":
		return s.key + " is not set"
	case s.secret:
		return s.key + " from " + s.Origin
	}
	return s.key + "=" + s.Value + " from " + s.Origin
}

// Setting returns the env file's value for key, or else the first value that was found.
func (in *Instance) Setting(key string, found ...Found) string { return in.choose(key, false, found) }

// Secret is like Setting for a value that no message may show.
func (in *Instance) Secret(key string, found ...Found) string { return in.choose(key, true, found) }

func (in *Instance) choose(key string, secret bool, found []Found) string {
	s := setting{key, Found{in.Getenv(key), in.EnvFile()}, secret}
	if i := slices.IndexFunc(found, func(f Found) bool { return f.Value != "" }); s.Value == "" && i >= 0 {
		s.Found = found[i]
	}
	in.settings = append(slices.DeleteFunc(in.settings, func(old setting) bool { return old.key == key }), s)
	return s.Value
}

// EnvFile returns the path of the service's env file, for messages.
func (in *Instance) EnvFile() string {
	return in.Getenv("THESEUS_ROOT") + "/etc/theseus/services/" + cmp.Or(in.Getenv("THESEUS_SERVICE"), "NAME") + ".env"
}

// Using adds to an error the values and origins of the settings that may have caused it. It returns nil for nil.
func (in *Instance) Using(err error, keys ...string) error {
	var used []string
	for _, s := range in.settings {
		if slices.Contains(keys, s.key) {
			used = append(used, s.String())
		}
	}
	if err == nil || len(used) == 0 {
		return err
	}
	return fmt.Errorf("%w (%s)", err, strings.Join(used, "; "))
}

// message returns an error as one line without secrets.
func (in *Instance) message(err error) string {
	text := err.Error()
	for _, s := range in.settings {
		if s.secret && s.Value != "" {
			text = strings.ReplaceAll(text, s.Value, "***")
		}
	}
	return strings.Join(strings.Fields(text), " ")
}

// Process returns the unit's main process, or else the one that its next start would create.
func (in *Instance) Process() recipe.Process {
	if len(in.Running.Args) > 0 {
		return in.Running
	}
	return in.Next
}

// Path returns a path of the service's configuration as an absolute one. It returns "" for "".
func (in *Instance) Path(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(cmp.Or(in.Process().Dir, "/"), path)
}

// RequestLimit returns the time limit of one request: half of the manifest's probe-timeout.
func (in *Instance) RequestLimit() time.Duration { return cmp.Or(in.CallLimit, 10*time.Second) / 2 }

// Request returns the context for one request to the service.
func (in *Instance) Request(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, in.RequestLimit())
}

// Preference orders the candidates of a hand-over, lowest first. Hosts that have had their turn come before the
// others, so that leadership moves only once. names are a candidate's host names or addresses.
func (in *Instance) Preference(ctx context.Context, names ...string) int {
	successors := strings.Fields(in.Getenv("THESEUS_SUCCESSORS"))
	own := in.Resolve(ctx, names...)
	for i, successor := range successors {
		if slices.ContainsFunc(in.Resolve(ctx, successor), func(a string) bool { return slices.Contains(own, a) }) {
			if done, err := strconv.Atoi(in.Getenv("THESEUS_DONE")); err == nil { // hosts that are equally far are equally good
				if i < done {
					return 0
				}
				return done
			}
			return i
		}
	}
	return len(successors)
}

// Resolve returns names, and the addresses of those that can be resolved.
func (in *Instance) Resolve(ctx context.Context, names ...string) []string {
	ctx, cancel := in.Request(ctx)
	defer cancel()
	all := slices.Clone(names)
	for _, name := range names {
		addresses, _ := net.DefaultResolver.LookupHost(ctx, name)
		all = append(all, addresses...)
	}
	return all
}

// IsLocal reports whether one of these names or addresses belongs to this host.
func (in *Instance) IsLocal(ctx context.Context, names ...string) bool {
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(in.Resolve(ctx, names...), func(address string) bool {
		ip := net.ParseIP(address)
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.Equal(ip)
		})
	})
}

// Dialable returns the host at which a listener can be reached from this machine.
func Dialable(listen string) string {
	switch listen {
	case "", "*", "0.0.0.0":
		return "127.0.0.1"
	case "::", "[::]", "::*":
		return "::1"
	}
	return listen
}
