package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// check proves on every host, before anything stops, what the hand-over and a rollback need. An instance that is
// down or out of sync is left to the probes.
func check(ctx context.Context, in *driver.Instance) error {
	if err := serverKind.checkHost(ctx, in); err != nil {
		return err
	}
	if err := serverKind.checkProgram(ctx, in); err != nil {
		return err
	}
	s, err := serverKind.connect(ctx, in)
	if err != nil {
		return nil
	}
	if s.state["cluster_enabled"] == "1" {
		return errors.New("this recipe is for Sentinel, and this instance is in cluster mode: write a manifest for that")
	}
	if s.alone(ctx) {
		_, err := s.get(ctx, s.client, "save") // the drain needs it
		return err
	}
	if err := s.state.checkHandOver(); err != nil {
		return err
	}
	g, err := s.findGroup(ctx)
	if err != nil {
		return err
	}
	if err := s.checkRights(ctx, g); err != nil {
		return err
	}
	if err := s.checkSentinelUser(ctx, g); err != nil {
		return err
	}
	if err := s.checkFiles(ctx); err != nil || s.state["master_link_status"] == "down" {
		return err
	}
	primary, _, err := s.ownPrimary(ctx, g)
	if err != nil {
		return err
	}
	if err := s.checkReplicaLogin(ctx, primary.endpoint); err != nil {
		return err
	}
	replicas, err := g.replicas(ctx)
	if err == nil && !slices.ContainsFunc(replicas, func(r fields) bool { return r.number("slave-priority") > 0 }) {
		err = fmt.Errorf("the sentinel knows no replica of %s that it may promote: start one, with a replica-priority above 0", g.name)
	}
	return err
}

// checkHost returns an error if the env file names another host's instance, as a copied file may.
func (k kind) checkHost(ctx context.Context, in *driver.Instance) error {
	if host := in.Getenv(k.host); host != "" && !in.IsLocal(ctx, driver.Dialable(host)) {
		return fmt.Errorf("%s=%s in %s is not an address of this host, so the probes would ask another instance: correct or remove it", k.host, host, in.EnvFile())
	}
	return nil
}

// checkProgram runs the new version's program.
func (k kind) checkProgram(ctx context.Context, in *driver.Instance) error {
	tree := cmp.Or(in.Getenv("THESEUS_NEW"), "/")
	program := filepath.Join(tree, k.debianProgram)
	if k.starts(in.Launch) {
		if own := filepath.Join(tree, in.Next.Args[0]); unix.Access(own, unix.F_OK) == nil {
			program = own
		}
	}
	if out, err := exec.CommandContext(ctx, program, "--version").CombinedOutput(); err != nil {
		return fmt.Errorf("%s does not run: %s (%w)", program, out, err)
	}
	return nil
}

// checkRights queues each command of the hand-over in a transaction. Redis then checks the command's name and the
// user's rights, and runs nothing.
func (s *server) checkRights(ctx context.Context, g group) error {
	queue := func(words ...string) error {
		return s.pipeline(ctx, []string{"multi"}, words, []string{"discard"}).Err()
	}
	login := []string{serverKind.user, serverKind.password}
	if err := queue("info", "server"); hasCode(err, "OOM") { // harmless outside a transaction
		return fmt.Errorf("the instance refuses writes: %w: raise its maxmemory, or delete data", err)
	} else if err != nil {
		return s.in.Using(fmt.Errorf("MULTI or DISCARD is not allowed: %w: allow them", err), login...)
	}
	for _, command := range []string{"client pause 0 write", "client unpause", "client kill type normal", "replicaof no one", "config get save"} {
		words := strings.Fields(command)
		if words[0] == "config" {
			words[0] = s.configCommand()
		}
		if err := queue(words...); isRefusal(err) {
			return s.in.Using(fmt.Errorf("the hand-over needs '%s', which is renamed or denied: allow it, or set REDIS_USER and REDISCLI_AUTH, or CONFIG_COMMAND for a renamed CONFIG, in %s", command, s.in.EnvFile()), login...)
		} else if err != nil {
			return serverKind.explain(s.in, err)
		}
	}
	for _, command := range []string{"failover", "reset"} {
		if err := (group{"no such group", g.sentinel}).ask(ctx, command); hasCode(err, "NOPERM") {
			return s.in.Using(fmt.Errorf("the hand-over needs 'sentinel %s': allow it in Sentinel's ACL", command), sentinelKind.user)
		}
	}
	return nil
}

// checkSentinelUser returns an error if the ACL user of a group's sentinels could not promote this instance. Only
// Redis 7 and later can tell.
func (s *server) checkSentinelUser(ctx context.Context, g group) error {
	configs, _ := sentinelConfigs(s.in, s.config) // findGroup has read them
	for _, c := range configs {
		for _, d := range c.all("sentinel auth-user") {
			if len(d.args) != 2 || d.args[0] != g.name {
				continue
			}
			for _, command := range []string{"multi", "slaveof no one", "config rewrite", "client kill type normal", "exec"} {
				answer, err := s.do(ctx, append([]string{"acl", "dryrun", d.args[1]}, strings.Fields(command)...)...).Text()
				if err == nil && answer != "OK" {
					return fmt.Errorf("the sentinels could not fail over, because their user %s may not run '%s': allow it in the ACL of each instance", d.args[1], command)
				}
			}
		}
	}
	return nil
}

func (s *server) checkFiles(ctx context.Context) error {
	file := s.state["config_file"]
	if unix.Access(file, unix.W_OK) != nil || unix.Access(filepath.Dir(file), unix.W_OK) != nil {
		remedy := fmt.Sprintf("let its user write its configuration file '%s' and that directory", file)
		if file == "" {
			remedy = "start it with a configuration file that its user can write"
		} else if filepath.Base(filepath.Dir(file)) == "etc" { // other programs trust that directory
			remedy = fmt.Sprintf("move %s into a directory that its user owns, such as /etc/redis, name it in the unit, and restart it", file)
		}
		return errors.New("the instance must keep its role across a restart: " + remedy)
	}
	if s.in.Next.Flag("--replicaof", "--slaveof") != "" {
		return fmt.Errorf("the instance must keep its role across a restart: move replicaof from the command line of %s to %s", s.in.Unit, file)
	}
	dir, err := s.get(ctx, s.client, "dir")
	if err == nil && !(sameFile(file, s.config.file) && sameFile(dir, dataDir(s.in, s.config))) {
		err = s.in.Using(fmt.Errorf("a rollback needs this instance's files: set REDIS_CONF=%s and REDIS_DIR=%s in %s", file, dir, s.in.EnvFile()), serverKind.conf, "REDIS_DIR")
	}
	return err
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// checkReplicaLogin tries the login with which this instance replicates. A primary needs one too, for its time
// after the hand-over.
func (s *server) checkReplicaLogin(ctx context.Context, primary endpoint) (err error) {
	if primary.user, err = s.get(ctx, s.client, "masteruser"); err != nil {
		return err
	}
	if primary.password, err = s.get(ctx, s.client, "masterauth"); err != nil {
		return err
	}
	if err := newClient(primary, s.limit).do(ctx, "ping").Err(); err != nil && !strings.HasPrefix(err.Error(), "MISCONF") { // the primary's probe reports that
		return fmt.Errorf("this instance could not log in as a replica at %s (%w): set masterauth, and masteruser for an ACL user, in %s and with CONFIG SET", primary.address, err, s.config.file)
	}
	return nil
}
