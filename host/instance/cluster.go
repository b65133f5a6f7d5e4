package instance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

const maxClusterName = 128 // bytes

// ClusterOverride returns the env file's name for the cluster, or "".
func (r Runner) ClusterOverride() string { return recipe.Process{Env: r.env}.Getenv("CLUSTER") }

// clusterCommand returns the manifest's cluster command, or else that of the recipe which it calls, or "".
func clusterCommand(m manifest.Service) string {
	call, isRecipe := recipeCall(m)
	if m.Commands[manifest.Cluster] == "" && isRecipe && recipe.KnowsCluster(recipe.Of(m)) {
		return call + " " + string(manifest.Cluster)
	}
	return m.Commands[manifest.Cluster]
}

// askCluster returns the name of the instance's cluster. It returns "" without an error if there is no way to ask.
func (r Runner) askCluster(ctx context.Context, m manifest.Service) (string, error) {
	if name := r.ClusterOverride(); name != "" {
		return parseCluster("CLUSTER in the env file", name)
	}
	return r.askClusterID(ctx, m)
}

// askClusterID is like askCluster, but ignores the env file's name.
func (r Runner) askClusterID(ctx context.Context, m manifest.Service) (string, error) {
	line := clusterCommand(m)
	if line == "" {
		return "", nil
	}
	m.Commands = map[manifest.Command]string{manifest.Cluster: line}
	o := r.Run(ctx, m, manifest.Cluster)
	if err := o.Err(); err != nil {
		return "", err
	}
	if r.given().Mask(o.Stdout) != o.Stdout { // a masked name would differ from that of a host without this secret
		return "", errors.New("the output of cluster contains a secret of the env file")
	}
	return parseCluster("the output of cluster", o.Stdout)
}

func parseCluster(origin, text string) (string, error) {
	switch name := strings.TrimSpace(text); {
	case name == "":
		return "", fmt.Errorf("%s is empty", origin)
	case len(name) > maxClusterName:
		return "", fmt.Errorf("%s has more than %d bytes", origin, maxClusterName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(c rune) bool { return !unicode.IsPrint(c) }):
		return "", fmt.Errorf("%s is not one line of printable text", origin)
	default:
		return name, nil
	}
}

// clusterMemory keeps the answer of a service's cluster command between probes, since the command may take seconds.
type clusterMemory struct {
	sync.Mutex
	subject string // describes the instance that the other fields are about
	name    string
	err     error
	due     time.Time
	retry   time.Duration // the delay after the last failure
	asking  bool
}

// clusterMemories holds a *clusterMemory for each env file and command.
var clusterMemories sync.Map

// remembered returns the answer of a command from its clusterMemory. Only a healthy instance is asked.
func (r Runner) remembered(ctx context.Context, envFile, line string, p *host.Probe, ask func() (string, error)) (string, error) {
	key := [2]string{envFile, line}
	if line == "" || !p.Healthy {
		clusterMemories.Delete(key) // the instance may be joining another cluster
		return "", nil
	}
	memory, _ := clusterMemories.LoadOrStore(key, &clusterMemory{})
	return memory.(*clusterMemory).get(ctx, fmt.Sprint(r.env, p.Process, p.Leader), ask)
}

// addCluster completes a probe. The command also runs beside a name in the env file, since another member may lack that name.
func (r Runner) addCluster(ctx context.Context, envFile string, m manifest.Service, p *host.Probe) {
	line := clusterCommand(m)
	id, err := r.remembered(ctx, envFile, line, p, func() (string, error) { return r.askClusterID(context.WithoutCancel(ctx), m) })
	switch {
	case r.ClusterOverride() != "":
		p.Cluster, err = r.askCluster(ctx, m) // the name is the remedy for a command that fails
		if err == nil {
			p.ClusterFrom = model.ClusterFromEnv
			p.ClusterID = id
		}
	case line != "":
		p.ClusterFrom = model.ClusterFromCommand
		p.Cluster = id
	default:
		p.ClusterFrom = model.ClusterFromNowhere
	}
	p.NoCluster = host.ErrorText(err)
}

// get returns the last answer about a subject, and asks again in the background when that is due. It waits only a
// moment for a new answer, so that a slow command does not delay the probes.
func (c *clusterMemory) get(ctx context.Context, subject string, ask func() (string, error)) (string, error) {
	if answered := c.refresh(subject, ask); answered != nil {
		select {
		case <-answered:
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	c.Lock()
	defer c.Unlock()
	if c.subject != subject {
		return "", nil
	}
	return c.name, c.err
}

// refresh starts the command if it is due, and then returns a channel that is closed at its end.
func (c *clusterMemory) refresh(subject string, ask func() (string, error)) <-chan struct{} {
	c.Lock()
	defer c.Unlock()
	if c.asking || c.subject == subject && time.Now().Before(c.due) {
		return nil
	}
	c.asking = true
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		began := time.Now()
		name, err := ask()
		c.keep(subject, name, err, time.Since(began))
	}()
	return answered
}

// keep stores an answer. A slow command is repeated less often than a quick one, and a failed one soon at first.
func (c *clusterMemory) keep(subject, name string, err error, took time.Duration) {
	c.Lock()
	defer c.Unlock()
	if err == nil || subject != c.subject {
		c.retry = 0
	}
	delay := min(max(2000*took, 2*time.Minute), time.Hour)
	if err != nil {
		c.retry = min(max(2*c.retry, 2*time.Second), 10*time.Minute)
		delay = c.retry
	}
	c.subject = subject
	c.name, c.err = name, err
	c.due = time.Now().Add(delay)
	c.asking = false
}
