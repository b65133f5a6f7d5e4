// Package rabbitmq is the code of the recipe for RabbitMQ 3.9 and later.
package rabbitmq

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe rabbitmq.
var Driver = driver.Driver{
	Name:      "rabbitmq",
	Starts:    func(l recipe.Launch) bool { return isServer(l.Next) },
	Addresses: []string{"URL"},
	Probe:     probe,
	Clients:   clients,
	Full:      isFull,
	Cluster:   clusterID,
	Peers:     peerHosts,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Backup: backup, manifest.SafeToStop: safeToStop, manifest.Drain: drain, manifest.Undrain: undrain,
		manifest.Unprepare: rebalance, manifest.Finalize: finalize,
	},
}

func isServer(p recipe.Process) bool {
	return len(p.Args) > 0 && filepath.Base(p.Args[0]) == "rabbitmq-server"
}

// run runs one of the makers' programs, which finds the node's name and cookie as the server does. It returns the
// standard output, or after a failure all output.
func run(ctx context.Context, in *driver.Instance, program string, args ...string) ([]byte, error) {
	path := program
	if isServer(in.Next) && filepath.IsAbs(in.Next.Args[0]) {
		path = filepath.Join(filepath.Dir(in.Next.Args[0]), program)
	}
	tool := exec.CommandContext(ctx, path, append([]string{"--quiet"}, args...)...)
	tool.Env = slices.Concat(os.Environ(), in.Next.Env, []string{"HOME=" + home(in), "LC_ALL=C.UTF-8"})
	if node := in.Getenv("RABBITMQ_NODENAME"); node != "" {
		tool.Env = append(tool.Env, "RABBITMQ_NODENAME="+node)
	}
	var stderr strings.Builder
	tool.Dir, tool.Stderr, tool.WaitDelay = home(in), &stderr, in.RequestLimit()
	out, err := tool.Output()
	if err != nil {
		out = append(out, stderr.String()...)
		err = fmt.Errorf("%s %s: %w: %.400s", program, args[0], err, out)
	}
	return out, err
}

// query decodes the answer of a program.
func query[T any](ctx context.Context, in *driver.Instance, program string, args ...string) (answer T, err error) {
	out, err := run(ctx, in, program, append(args, "--formatter", "json")...)
	if problem := json.Unmarshal(bytes.TrimPrefix(out, []byte("Error:")), &answer); err == nil && problem != nil {
		err = fmt.Errorf("%s %s prints %.100q: %w", program, args[0], out, problem)
	}
	return answer, err
}

// peerHosts returns the hosts in the names of the nodes.
func peerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	s, err := query[status](ctx, in, "rabbitmqctl", "cluster_status")
	for _, node := range slices.Concat(s.Disk, s.RAM) {
		_, host, _ := strings.Cut(node, "@")
		hosts = append(hosts, host)
	}
	return hosts, err
}

// clusterID returns the random ID that the first node has stored. The cluster's name will not do: by default each
// node may report its own.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	out, err := run(ctx, in, "rabbitmqctl", "eval", "rabbit_runtime_parameters:value_global(internal_cluster_id).")
	if err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(string(out), `<<"rabbitmq-cluster-id-`)
	id, _, found := strings.Cut(rest, `">>`)
	if !found {
		return "", fmt.Errorf("the node has no cluster ID: rabbitmqctl prints %.100q", out)
	}
	return id, nil
}

// check proves that the makers' programs reach the node, and that the step to the new version is allowed. A node that
// is down is left to the probes, since the new version may be the cure.
func check(ctx context.Context, in *driver.Instance) error {
	state, err := probe(ctx, in)
	if err != nil {
		return nil
	}
	flags, err := query[[]featureFlag](ctx, in, "rabbitmqctl", "list_feature_flags", "name", "state", "stability")
	if err != nil {
		return fmt.Errorf("%w: it needs the cookie in %s, and the node's name from the unit, from rabbitmq-env.conf, or as RABBITMQ_NODENAME in %s", err, home(in), in.EnvFile())
	}
	from, _ := semver.NewVersion(state.Version)
	to, _ := semver.NewVersion(in.Getenv("THESEUS_VERSION"))
	if from == nil || to == nil || !to.GreaterThan(from) {
		return nil
	}
	if err := checkStep(from, to, flags); err != nil {
		return err
	}
	if from.Major() == 3 && to.Major() > 3 { // of the deprecated features, 4.0 removed only this one
		if _, err := run(ctx, in, "rabbitmq-diagnostics", "check_if_cluster_has_classic_queue_mirroring_policy"); err != nil {
			return fmt.Errorf("RabbitMQ %v does not mirror classic queues: move them to quorum queues, and remove the policies with ha-mode: %w", to, err)
		}
	}
	return checkErlang(ctx, in)
}

// erlangTrial has the release of the script $0 test the Erlang that it would start with, as it does when it boots.
const erlangTrial = `. "$0"; ERL_LIBS=$RABBITMQ_HOME/plugins ERL_CRASH_DUMP_SECONDS=0 exec erl -noinput -boot no_dot_erlang -eval '
	try rabbit_prelaunch_erlang_compat:check(#{}) of _ -> halt(0)
	catch _:Why -> io:format("Erlang ~s: ~p", [erlang:system_info(otp_release), Why]), halt(1) end.'`

// checkErlang returns an error if this host's Erlang is too old for the new release.
func checkErlang(ctx context.Context, in *driver.Instance) error {
	script, err := filepath.EvalSymlinks(in.NewFile("/usr/lib/rabbitmq/bin/rabbitmq-env"))
	if isServer(in.Next) { // unless the unit runs a wrapper, the script lies beside the server's
		if own, missing := filepath.EvalSymlinks(in.NewFile(filepath.Join(filepath.Dir(in.Next.Args[0]), "rabbitmq-env"))); missing == nil {
			script, err = own, nil
		}
	}
	if err != nil {
		return fmt.Errorf("find the new release's rabbitmq-env: %w: add its directory sbin to the manifest's files", err)
	}
	trial := exec.CommandContext(ctx, "sh", "-c", erlangTrial, script)
	trial.Env = slices.Concat(os.Environ(), in.Next.Env, []string{"HOME=" + home(in)})
	trial.Dir, trial.WaitDelay = home(in), in.RequestLimit()
	if out, err := trial.CombinedOutput(); err != nil {
		return fmt.Errorf("the new RabbitMQ does not run on this host's Erlang: install one that both versions support: %w: %.400s", err, out)
	}
	return nil
}

// backup exports the definitions. Messages can be copied only from a stopped node.
func backup(ctx context.Context, in *driver.Instance) error {
	_, err := run(ctx, in, "rabbitmqctl", "export_definitions", filepath.Join(in.Getenv("THESEUS_BACKUP"), "definitions.json"))
	return err
}

// safeToStop asks all questions at once, because each program takes seconds to start.
func safeToStop(ctx context.Context, in *driver.Instance) error {
	checks := []string{"check_if_node_is_quorum_critical"}
	if state, _ := probe(ctx, in); strings.HasPrefix(state.Version, "3.") { // 4.0 has no mirrored queues
		checks = append(checks, "check_if_node_is_mirror_sync_critical")
	}
	refusals := make([]error, len(checks))
	var asking sync.WaitGroup
	for i, name := range checks {
		asking.Go(func() {
			var answer critical
			if answer, refusals[i] = query[critical](ctx, in, "rabbitmq-queues", name); len(answer.Queues) > 0 {
				refusals[i] = fmt.Errorf("%d queue(s) need this node, such as %s: start the nodes that are down, give each queue three replicas, or accept its outage with ALLOW_OUTAGE=yes in %s", len(answer.Queues), answer.Queues[0].Name, in.EnvFile())
			}
		})
	}
	s, err := query[status](ctx, in, "rabbitmqctl", "cluster_status")
	asking.Wait()
	return cmp.Or(err, s.spares(noteOf(in).Drained, in.EnvFile()), cmp.Or(refusals...))
}

// drain begins maintenance mode, which closes the listeners and moves the leaders of queues away. A restart ends it.
func drain(ctx context.Context, in *driver.Instance) error {
	n := noteOf(in)
	if state, err := probe(ctx, in); err == nil {
		n.Version, n.Drained = state.Version, true
	} else {
		return nil // it has no clients
	}
	if err := n.save(in); err != nil {
		return err
	}
	_, err := run(ctx, in, "rabbitmq-upgrade", "drain")
	return err
}

func undrain(ctx context.Context, in *driver.Instance) error {
	n := noteOf(in)
	if !n.Drained {
		return nil
	}
	if _, err := run(ctx, in, "rabbitmq-upgrade", "revive"); err != nil {
		return err
	}
	n.Drained = false
	return n.save(in)
}

// rebalance spreads the leaders of queues, of which the last host has none after its turn.
func rebalance(ctx context.Context, in *driver.Instance) error {
	_, err := run(ctx, in, "rabbitmq-queues", "rebalance", "all")
	return err
}

func finalize(ctx context.Context, in *driver.Instance) error {
	_, err := run(ctx, in, "rabbitmqctl", "enable_feature_flag", "all")
	return err
}
