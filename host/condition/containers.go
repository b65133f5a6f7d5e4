package condition

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/proc"
)

// This file records root's containers. It starts no engine.

const docker, podman = "docker", "podman"

// Engine is Docker or podman.
type Engine struct {
	Root string `json:"root,omitempty"` // the directory of Docker's data
	// Hidden has the IDs of the containers in Root that Docker does not list, as after a change of its storage driver.
	Hidden []string `json:"hidden,omitempty"`
}

// Container is the state of a container.
type Container struct {
	ID        string `json:"id"`
	Engine    string `json:"engine"`
	Running   bool   `json:"running,omitempty"` // also if it is paused
	Failed    bool   `json:"failed,omitempty"`  // it has died, or could not be started
	ExitCode  int    `json:"exit-code,omitempty"`
	Restarts  int    `json:"restarts,omitempty"`  // by its policy
	Health    string `json:"health,omitempty"`    // the status of its health check
	Publishes bool   `json:"publishes,omitempty"` // it has a port on the host
	// A container with --rm leaves no trace, and its successor may have another name. So it has its Ports, and is Lasting after lastingAge.
	Ports   string `json:"ports,omitempty"`
	Lasting bool   `json:"lasting,omitempty"`
}

// lastingAge tells a server with --rm from a job.
const lastingAge = 10 * time.Minute

// inspection is the part of `container inspect` that both engines share.
type inspection struct {
	ID, Name     string
	RestartCount int
	State        struct {
		Status, Error            string
		ExitCode                 int
		StartedAt                string
		OOMKilled, StoppedByUser bool
		Health                   struct{ Status string }
	}
	Config     struct{ Labels map[string]string }
	HostConfig struct {
		AutoRemove    bool
		RestartPolicy struct{ Name string }
		PortBindings  map[string]json.RawMessage
	}
}

func (c *Condition) addContainers(ctx context.Context) {
	c.Engines = map[string]Engine{}
	c.Guests = map[string]Container{}
	if c.Units["docker.service"].Active {
		c.addEngine(ctx, docker)
	}
	stored, _ := filepath.Glob("/var/lib/containers/storage/*-containers/*/userdata") // the pattern is valid
	if len(stored) > 0 || slices.ContainsFunc(proc.All(), func(pid int) bool { return proc.Name(pid) == "conmon" }) {
		c.addEngine(ctx, podman)
	} else if used, _ := filepath.Glob("/var/lib/containers/storage/*-containers"); len(used) > 0 {
		c.Engines[podman] = Engine{} // its last container was removed
	}
	slices.Sort(c.Containers)
}

func (c *Condition) addEngine(ctx context.Context, engine string) {
	// The engine holds the published ports of its containers, which come and go.
	maps.DeleteFunc(c.Ports, func(_, owner string) bool { return owner == engine+".service" })
	list := engine + " ps --all --quiet --no-trunc"
	ids := strings.Fields(c.output(ctx, list))
	if c.Defects[list] != "" {
		return
	}
	all, answered := c.inspect(ctx, engine, ids)
	if !answered {
		return
	}
	for _, one := range all {
		c.addContainer(engine, one)
	}
	var e Engine
	if engine == docker {
		e.Root = strings.TrimSpace(c.output(ctx, "docker info --format {{.DockerRootDir}}"))
		stored, _ := os.ReadDir(e.Root + "/containers") // without it, Docker hides nothing
		for _, dir := range stored {
			if !slices.Contains(ids, dir.Name()) {
				e.Hidden = append(e.Hidden, dir.Name())
			}
		}
	}
	c.Engines[engine] = e
}

func (c *Condition) inspect(ctx context.Context, engine string, ids []string) (all []inspection, answered bool) {
	if len(ids) == 0 {
		return nil, true
	}
	command := engine + " container inspect"
	line := command + " " + strings.Join(ids, " ")
	err := json.Unmarshal([]byte(c.output(ctx, line)), &all)
	delete(c.Defects, line) // if a container was removed since the list, the others are still printed
	if err != nil {
		c.Defects[command] = "`" + command + "` fails"
	}
	return all, err == nil
}

func (c *Condition) addContainer(engine string, one inspection) {
	running := one.State.Status == "running" || one.State.Status == "paused"
	if running && engine == podman {
		c.Podman = true
	}
	name := strings.TrimPrefix(one.Name, "/")
	if one.isOrchestrated() {
		return
	}
	if one.HostConfig.AutoRemove {
		if running && len(one.HostConfig.PortBindings) > 0 {
			c.Guests[name] = one.asRemovable(engine)
		}
		return
	}
	if one.State.Status == "paused" { // Docker calls it unhealthy
		one.State.Health.Status = ""
	}
	c.Guests[name] = Container{ID: one.ID, Engine: engine, Running: running, Failed: !running && one.failed(engine),
		ExitCode: one.State.ExitCode, Restarts: one.RestartCount, Health: one.State.Health.Status,
		Publishes: len(one.HostConfig.PortBindings) > 0}
	if running && one.alwaysRestarts() {
		c.Containers = append(c.Containers, name)
	}
}

func (one inspection) asRemovable(engine string) Container {
	ports, _ := json.Marshal(one.HostConfig.PortBindings) // it has just been decoded
	started, err := time.Parse(time.RFC3339Nano, one.State.StartedAt)
	lasting := err == nil && time.Since(started) >= lastingAge
	return Container{ID: one.ID, Engine: engine, Running: true, Ports: string(ports), Lasting: lasting}
}

// isOrchestrated reports whether an orchestrator replaces a container, perhaps on another host.
func (one inspection) isOrchestrated() bool {
	labels := one.Config.Labels
	return labels["com.docker.swarm.task.id"] != "" || labels["io.kubernetes.pod.name"] != ""
}

func (one inspection) alwaysRestarts() bool {
	return slices.Contains([]string{"always", "unless-stopped"}, one.HostConfig.RestartPolicy.Name)
}

// failed tells a death from a stop, for a container that does not run.
func (one inspection) failed(engine string) bool {
	const killed, terminated = 128 + 9, 128 + 15
	switch s := one.State; {
	case s.Status == "restarting", s.Error != "", s.OOMKilled:
		return true
	case s.StoppedByUser, engine == docker && one.alwaysRestarts(): // Docker would try again, or record why it cannot
		return false
	}
	return !slices.Contains([]int{0, killed, terminated}, one.State.ExitCode)
}
