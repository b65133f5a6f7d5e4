// Package surface lists the names in a source tree that scripts and API clients can depend on: routes,
// parameters, JSON fields, commands, flags, environment variables and exit codes. Its test fails if this tree
// lacks a name from the list saved for a release.
package surface

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Surface maps a subject, such as a route or a command, to the set of its names.
type Surface map[string]map[string]bool

// Read lists the surface of the source tree at root.
// It builds the programs into the directory bin.
func Read(ctx context.Context, root, bin string) (Surface, error) {
	s := Surface{}
	if err := s.addAPI(root); err != nil {
		return nil, fmt.Errorf("read api/openapi.yaml: %w", err)
	}
	if err := s.addJSONTags(root); err != nil {
		return nil, fmt.Errorf("read the JSON tags: %w", err)
	}
	return s, s.addPrograms(ctx, root, bin)
}

func (s Surface) add(subject string, names ...string) {
	if s[subject] == nil {
		s[subject] = map[string]bool{}
	}
	for _, name := range names {
		s[subject][name] = true
	}
}

// Missing returns the names that old has and s lacks, sorted.
func (s Surface) Missing(old Surface) (missing []string) {
	for subject, names := range old {
		if s[subject] == nil {
			missing = append(missing, subject)
			continue
		}
		for name := range names {
			if !s[subject][name] {
				missing = append(missing, subject+": "+name)
			}
		}
	}
	slices.Sort(missing)
	return missing
}

// String returns lines of the form "SUBJECT, SUBJECT: NAME NAME". Subjects with the same
// names share a line.
func (s Surface) String() string {
	var lines []string
	shared := map[string][]string{}
	for _, subject := range slices.Sorted(maps.Keys(s)) {
		if names := strings.Join(slices.Sorted(maps.Keys(s[subject])), " "); names == "" {
			lines = append(lines, subject+"\n")
		} else {
			shared[names] = append(shared[names], subject)
		}
	}
	for names, subjects := range shared {
		lines = append(lines, strings.Join(subjects, ", ")+": "+names+"\n")
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// Parse reverses String.
func Parse(text string) Surface {
	s := Surface{}
	for line := range strings.Lines(text) {
		subjects, names, _ := strings.Cut(strings.TrimSpace(line), ": ")
		for subject := range strings.SplitSeq(subjects, ", ") {
			s.add(subject, strings.Fields(names)...)
		}
	}
	return s
}
