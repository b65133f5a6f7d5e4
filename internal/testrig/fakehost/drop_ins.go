package fakehost

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file makes the fake systemd obey the drop-ins by which Theseus holds a unit.

const unitDir = "/etc/systemd/system"

// Reload reads ConditionPathExists= and Restart= from the drop-ins of each unit, as `systemctl daemon-reload` does.
// It leaves alone the properties of a unit that has never had a drop-in.
func (h *Host) Reload() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reloads++
	for name, p := range h.units {
		if files := dropIns(name); len(files) > 0 || p[readDropIns] == true {
			maps.Copy(p, settings(files))
		}
	}
}

// Reloads returns and forgets the number of reloads.
func (h *Host) Reloads() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	count := h.reloads
	h.reloads = 0
	return count
}

// readDropIns marks a unit whose properties come from Reload.
const readDropIns = "read-drop-ins"

// dropIns returns the drop-ins of a unit in the order of their names. An instance's file hides that of its template.
func dropIns(name string) (files []string) {
	dirs := []string{name}
	if prefix, _, isInstance := strings.Cut(name, "@"); isInstance {
		dirs = []string{prefix + "@" + filepath.Ext(name), name}
	}
	byName := map[string]string{}
	for _, dir := range dirs {
		found, _ := filepath.Glob(unitDir + "/" + dir + ".d/*.conf")
		for _, file := range found {
			byName[filepath.Base(file)] = file
		}
	}
	for _, base := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[base])
	}
	return files
}

func settings(files []string) Props {
	conditions, restart := []Condition{}, "no"
	for _, file := range files {
		text, _ := os.ReadFile(file)
		for line := range strings.Lines(string(text)) {
			switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); {
			case strings.HasPrefix(key, "Condition") && value == "":
				conditions = []Condition{}
			case key == "ConditionPathExists":
				path, negate := strings.CutPrefix(value, "!")
				conditions = append(conditions, Condition{Name: key, Negate: negate, Value: path})
			case key == "Restart":
				restart = value
			}
		}
	}
	return Props{"DropInPaths": files, "Conditions": conditions, "Restart": restart, readDropIns: true}
}

// Start makes a unit active with a new invocation ID, unless a condition from its drop-ins is not met.
func (h *Host) Start(name string) {
	if id, allowed := h.invoke(name); allowed {
		h.Unit(name, Props{"ActiveState": "active", "InvocationID": []byte{0xf0, id}})
	}
	h.Unit(name, Props{"Job": Job{}})
}

func (h *Host) invoke(name string) (id byte, allowed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.units[name]
	conditions, _ := p["Conditions"].([]Condition)
	for _, c := range conditions {
		_, err := os.Stat(c.Value)
		if exists := err == nil; p[readDropIns] == true && exists == c.Negate {
			return 0, false
		}
	}
	h.starts++
	return h.starts, true
}

// Property returns a property of a unit, or the zero value.
func Property[T any](h *Host, unit, name string) T {
	h.mu.Lock()
	defer h.mu.Unlock()
	value, _ := h.units[unit][name].(T)
	return value
}
