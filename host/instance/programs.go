package instance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// lookUp is a shell script that prints each argument that is not a command on the host or in the next tree.
const lookUp = `for name; do
	command -v "$name" >/dev/null && continue
	case $name in /*) dirs=/ ;; *) dirs=$PATH ;; esac
	(IFS=:; for dir in $dirs; do [ ! -x "$THESEUS_NEW$dir/$name" ] || exit 0; done; exit 1) || echo "$name"
done`

// MissingPrograms describes the programs that the commands of a manifest call, and that the host lacks. This
// static check is needed because most commands, such as drain, cannot safely be run as a test.
func (r Runner) MissingPrograms(ctx context.Context, m manifest.Service, treeDir string) (found []string) {
	callers := map[string]manifest.Command{}
	for _, c := range slices.Sorted(maps.Keys(m.Commands)) {
		for _, name := range shell.Programs(m.Commands[c]) {
			callers[name] = c
		}
	}
	if len(callers) == 0 {
		return nil
	}
	env, err := r.environment(ctx, m)
	if err != nil {
		return []string{err.Error()}
	}
	o := shell.Run(ctx, shell.Command{Name: "the search for its programs", Line: lookUp, Args: slices.Sorted(maps.Keys(callers)),
		Env: slices.Concat(env, []string{"THESEUS_NEW=" + treeDir}), User: r.user, Timeout: m.Timeout})
	if o.Failure != "" {
		return []string{o.Failure}
	}
	for name := range strings.FieldsSeq(o.Stdout) {
		found = append(found, fmt.Sprintf("the manifest's %s calls %s, which is not found on this host for the user %s", callers[name], name, r.user.Name))
	}
	return found
}
