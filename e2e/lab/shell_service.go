package lab

import (
	"context"
	"errors"
	"os"
)

// ShellService is a service that has manifest commands but no process. Its files come from the directory dist
// on the first member. The cluster must accept unsigned packages.
type ShellService struct {
	Name   string
	Fields string // lines of the manifest, other than name, version, files and running-version
}

// Build builds a package of the given version and returns its path.
func (s ShellService) Build(ctx context.Context, c *Cluster, version string) (file string, err error) {
	m := c.Members[0]
	manifest := "name: " + s.Name + "\nversion: " + version + "\nfiles: {/opt/" + s.Name + ": dist}\n" +
		`running-version: read -r version < "$THESEUS_ROOT/opt/` + s.Name + `/version"; echo $version` + "\n" + s.Fields
	err = errors.Join(os.MkdirAll(m.Dir+"/dist", 0o755), os.WriteFile(m.Dir+"/service.yaml", []byte(manifest), 0o644),
		os.WriteFile(m.Dir+"/dist/version", []byte(version+"\n"), 0o644))
	if file = m.Dir + "/" + s.Name + "-" + version + ".zip"; err == nil {
		_, err = c.CLI(ctx, m, "package", "build", m.Dir+"/service.yaml", "-o", file)
	}
	return file, err
}

// Adopt installs and adopts version 1.0.0 on every host, and waits until all are healthy.
func (s ShellService) Adopt(ctx context.Context, c *Cluster) error {
	file, err := s.Build(ctx, c, "1.0.0")
	for _, h := range c.Members {
		dir := h.Root() + "/opt/" + s.Name
		if err = errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/version", []byte("1.0.0\n"), 0o644)); err == nil {
			_, err = c.CLI(ctx, h, "service", "adopt", file, "--root", h.Root(), "--yes")
		}
	}
	if err != nil {
		return err
	}
	return c.AwaitService(ctx, s.Name, len(c.Members))
}
