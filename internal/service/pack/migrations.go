package pack

import (
	"io/fs"
	"path"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// checkMigrations refuses a migration that names a file of a service which its tree lacks. A host would find that
// only when the migration is due.
func (t *tree) checkMigrations(s manifest.Service, commands []manifest.MigrationCommand) error {
	for _, c := range commands {
		if c.Service != s.Name {
			continue
		}
		files := c.NewFiles()
		for _, program := range shell.Programs(c.Text) {
			if s.Holds(program) {
				files = append(files, path.Clean(program))
			}
		}
		for _, file := range files {
			if !t.mayHave(file) {
				return c.Missing(file)
			}
		}
	}
	return nil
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
