// Package kv is the example service: a small replicated key-value store with a supervisor of its own.
// examples/kv is its program, and `theseus demo` runs it too.
package kv

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

const usage = `usage: kv COMMAND

  supervise              run this host's instance, and restart it when it exits
  serve                  run the instance without a supervisor
  put KEY VALUE, get KEY
  start, stop            ask the supervisor
  running-version, healthy, leader, hand-over, safe-to-stop, drain, undrain, check, backup FILE
  add-catalog            a migration, whose check is has-catalog

KV_ADDRESS is this instance's HOST:PORT, and KV_PEERS lists those of all instances, with commas.
KV_DATA is the data directory (default: $THESEUS_ROOT/var/lib/kv)`

// Main runs the command line of the service.
func Main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "kv:", err)
		os.Exit(1)
	}
}

// config is this host's configuration and this build's release file.
type config struct {
	address string
	peers   []string // all instances, this one included
	data    string
	release
}

func loadConfig() (c config, err error) {
	c.address = os.Getenv("KV_ADDRESS")
	c.peers = strings.Fields(strings.ReplaceAll(cmp.Or(os.Getenv("KV_PEERS"), c.address), ",", " "))
	c.data = cmp.Or(os.Getenv("KV_DATA"), os.Getenv("THESEUS_ROOT")+"/var/lib/kv")
	if !slices.Contains(c.peers, c.address) {
		return c, errors.New("set KV_ADDRESS to this instance's HOST:PORT, and list it in KV_PEERS")
	}
	c.release, err = loadRelease()
	return c, err
}

func run(args []string) error {
	commands := map[string]struct {
		arguments int
		run       func(config) error
	}{
		"supervise":       {0, supervise},
		"serve":           {0, serve},
		"put":             {2, func(c config) error { return c.put(args[1], args[2]) }},
		"get":             {1, func(c config) error { return c.get(args[1]) }},
		"start":           {0, func(c config) error { return askSupervisor(c, "start") }},
		"stop":            {0, func(c config) error { return askSupervisor(c, "stop") }},
		"running-version": {0, config.runningVersion},
		"healthy":         {0, config.healthy},
		"leader":          {0, config.leader},
		"hand-over":       {0, config.handOver},
		"safe-to-stop":    {0, config.safeToStop},
		"drain":           {0, config.drain},
		"undrain":         {0, config.undrain},
		"check":           {0, config.check},
		"add-catalog":     {0, config.addCatalog},
		"has-catalog":     {0, config.hasCatalog},
		"backup":          {1, func(c config) error { return c.backup(args[1]) }},
	}
	if len(args) == 0 || commands[args[0]].run == nil || commands[args[0]].arguments != len(args)-1 {
		return errors.New(usage)
	}
	c, err := loadConfig()
	if err != nil {
		return err
	}
	if err := c.misbehave(args[0]); err != nil {
		return err
	}
	return commands[args[0]].run(c)
}
