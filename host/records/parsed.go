package records

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/model/manifest"
)

// parsed holds the last valid manifest of each registered service. A single probe reads every manifest several times.
var parsed = struct {
	sync.Mutex
	byName map[string]parsedManifest
}{byName: map[string]parsedManifest{}}

type parsedManifest struct {
	text    []byte
	service manifest.Service
}

// parseOnce is manifest.ParseRegistered, and parses the same text only once.
func parseOnce(name string, text []byte) (manifest.Service, error) {
	parsed.Lock()
	defer parsed.Unlock()
	last, known := parsed.byName[name]
	if !known || !bytes.Equal(last.text, text) {
		m, err := manifest.ParseRegistered(text, name, nil)
		if err != nil {
			return m, err
		}
		last = parsedManifest{text, m}
		parsed.byName[name] = last
	}
	m := last.service
	m.Commands = maps.Clone(m.Commands)
	m.Needs = slices.Clone(m.Needs)
	m.Fronts = slices.Clone(m.Fronts)
	return m, nil
}
