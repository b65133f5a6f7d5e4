package podman

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
)

// switches are the long options of podman and of `podman run` that take no value.
var switches = strings.Fields(`--debug --noout --remote --syslog --trace --transient-store
	--detach --disable-content-trust --env-host --http-proxy --init --interactive --no-healthcheck --no-hostname --no-hosts
	--oom-kill-disable --passwd --privileged --publish-all --quiet --read-only --read-only-tmpfs --replace --rm --rmi --rootfs
	--sig-proxy --tls-verify --tty --unsetenv-all`)

const shortSwitches = "DPdiqrt"

// takesNext reports whether the value of an option is the next argument.
func takesNext(option string) bool {
	if strings.HasPrefix(option, "--") {
		return option != "--" && !strings.Contains(option, "=") && !slices.Contains(switches, option)
	}
	return len(strings.TrimLeft(option[1:], shortSwitches)) == 1
}

// cutOptions splits arguments before the first one that is neither an option nor its value.
func cutOptions(args []string) (options, rest []string) {
	i := 0
	for ; i < len(args) && strings.HasPrefix(args[i], "-"); i++ {
		if takesNext(args[i]) && i+1 < len(args) && !strings.HasPrefix(args[i+1], "--") {
			i++
		}
	}
	return args[:i], args[i:]
}

// command is a unit's command line, without the arguments of the application in the container.
type command struct {
	podman []string       // the program with its global options
	run    recipe.Process // the options of run, and the image
}

// parseCommand reports whether a process is `podman run`. Any other may be a wrapper that passes its arguments on.
func parseCommand(p recipe.Process) (c command, isRun bool) {
	c = command{[]string{"podman"}, p}
	start := slices.IndexFunc(p.Args, func(arg string) bool { return filepath.Base(arg) == "podman" })
	if start < 0 {
		return c, false
	}
	global, rest := cutOptions(p.Args[start+1:])
	if len(rest) > 0 && rest[0] == "container" {
		rest = rest[1:]
	}
	if len(rest) == 0 || rest[0] != "run" {
		return c, false
	}
	options, rest := cutOptions(rest[1:])
	c.podman = append([]string{p.Args[start]}, global...)
	c.run.Args = slices.Concat(options, rest[:min(len(rest), 1)])
	return c, start == 0
}

func starts(l recipe.Launch) bool {
	_, isRun := parseCommand(l.Next)
	return isRun
}

// archiveOf returns the file from which a unit takes its image, or "".
func archiveOf(l recipe.Launch) string {
	c, _ := parseCommand(l.Next)
	return recipe.ImageArchive(c.run.Args)
}
