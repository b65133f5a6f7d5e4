package pack

import (
	"bytes"
	"context"
	"io/fs"
	"path"
	"strings"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// checkMigrations refuses a migration that names a file which its tree lacks, or cannot execute. A host would find that
// only when the migration is due.
func (t *tree) checkMigrations(s manifest.Service, commands []manifest.MigrationCommand) error {
	for _, c := range commands {
		if c.Service != s.Name {
			continue
		}
		files, programs := c.NewFiles(), c.NewPrograms()
		for _, program := range shell.Programs(c.Text) {
			if s.Holds(program) {
				files = append(files, path.Clean(program))
				programs = append(programs, path.Clean(program))
			}
		}
		for _, file := range files {
			if !t.mayHave(file) {
				return c.Missing(file)
			}
		}
		for _, program := range programs {
			if why := t.cannotExecute(program); why != "" {
				return c.Errorf(program + " " + why)
			}
		}
	}
	return nil
}

// cannotExecute returns why a regular file of the tree cannot be executed, with the remedy; or "".
func (t *tree) cannotExecute(file string) string {
	n, there := t.nodes[file[1:]]
	if !there || !n.mode.IsRegular() {
		return ""
	}
	if n.mode&0o111 == 0 {
		return "is not executable: run chmod +x on it"
	}
	var head bytes.Buffer
	n.size = min(n.size, 256)
	_ = n.copy(context.Background(), &head, make([]byte, n.size), "", inspectNothing) // the build reports it
	line, _, _ := strings.Cut(head.String(), "\n")
	if strings.HasPrefix(line, "#!") && strings.HasSuffix(line, "\r") {
		return "has Windows line ends, so its first line names no program: save it with Unix line ends"
	}
	return ""
}

// mayHave reports whether the tree has a host path, or a symbolic link on the way to it.
func (t *tree) mayHave(file string) bool {
	for at := file; at != "/"; at = path.Dir(at) {
		if n, there := t.nodes[at[1:]]; there {
			return at == file || n.mode&fs.ModeSymlink != 0
		}
	}
	return file == "/"
}
