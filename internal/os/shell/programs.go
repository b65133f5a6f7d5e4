package shell

import (
	"cmp"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var programName = lazyregexp.New(`^(/[\w./+-]+|\w[\w.+-]*)$`)

// Programs returns the names and absolute paths that a command line calls, without its own functions and the
// programs whose presence the line tests. Programs returns none for a line that changes PATH or sources
// another script, because the names could then mean anything.
func Programs(line string) (names []string) {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(strings.NewReader(line), "")
	if err != nil {
		return nil
	}
	var optional []string
	opaque := false
	syntax.Walk(file, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.FuncDecl:
			optional = append(optional, n.Name.Value)
		case *syntax.Assign:
			opaque = opaque || n.Name != nil && n.Name.Value == "PATH"
		case *syntax.CallExpr:
			var words []string
			for _, w := range n.Args {
				words = append(words, w.Lit()) // "" unless it is plain text
			}
			if len(words) > 1 && words[0] == "exec" {
				words = words[1:]
			}
			switch {
			case len(words) == 0:
			case slices.Contains([]string{".", "eval"}, words[0]) || words[0] == "export" && strings.Contains(line, "PATH="):
				opaque = true
			case slices.Contains([]string{"command", "which", "type", "test", "["}, words[0]):
				optional = append(optional, words[1:]...)
			case programName.MatchString(words[0]):
				names = append(names, words[0])
			}
		}
		return true
	})
	if opaque {
		return nil
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return slices.Contains(optional, name) })
}

// CheckSyntax has sh parse a command without running it. Otherwise a host would find a syntax error
// only after it has stopped the service.
func CheckSyntax(command string) error {
	out, err := exec.Command("/bin/sh", "-n", "-c", command).CombinedOutput()
	if err == nil {
		return nil
	}
	return fmt.Errorf("sh cannot parse it (%s): correct the command", cmp.Or(strings.Join(strings.Fields(string(out)), " "), err.Error()))
}
