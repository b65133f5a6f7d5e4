package condition

import (
	"maps"
	"slices"
)

func (c Condition) lostContainers(before Condition) (all []Loss) {
	names := slices.AppendSeq(slices.Clone(before.Containers), maps.Keys(before.Guests))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if text, hold := c.containerLoss(name, before); text != "" && !c.listed(name) {
			all = append(all, warning(name, "the container "+name+" "+text, hold))
		}
	}
	return all
}

// containerLoss returns no text if a container is no worse than before.
func (c Condition) containerLoss(name string, before Condition) (string, Hold) {
	const down = "no longer runs"
	was := before.Guests[name]
	is, exists := c.Guests[name]
	runs := is.Running || slices.Contains(c.Containers, name)
	serves := slices.Contains(before.Containers, name) || was.Running && was.Publishes
	switch {
	case runs && was.Health == "healthy" && is.Health == "unhealthy":
		return "fails its health check", Holds
	case runs && was.Running && was.Restarts == 0 && is.Restarts > 1:
		return "keeps dying", Holds
	case runs:
		return "", NoHold
	case was.Lasting && c.engineRestarted(was.Engine, before) && !c.hasSuccessor(was):
		return down, HoldsByTurn
	case serves && !exists:
		return down, holdsIf(!c.wasRemoved(was, before))
	case serves && is.Failed:
		return down, Holds
	case serves, was.Running && is.ExitCode != 0 && c.engineRestarted(was.Engine, before): // the latter may be a job that was cut short
		return down, HoldsByTurn
	}
	return "", NoHold
}

func (c Condition) hasSuccessor(was Container) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Guests)), func(is Container) bool { return is.Ports == was.Ports })
}

// wasRemoved reports whether the engine is known to have deleted a container, which it does only on request.
func (c Condition) wasRemoved(was Container, before Condition) bool {
	e, answers := c.Engines[was.Engine]
	return answers && e.Root == before.Engines[was.Engine].Root && !slices.Contains(e.Hidden, was.ID)
}

func (c Condition) engineRestarted(engine string, before Condition) bool {
	const daemon = "docker.service"
	return c.BootID != before.BootID || engine == docker && c.Units[daemon].MainPID != before.Units[daemon].MainPID
}
