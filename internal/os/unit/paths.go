package unit

import "context"

// Paths returns the values of settings that name paths, such as WorkingDirectory. For a mount, such as an
// entry of BindPaths, it returns the first path.
func (u Unit) Paths(ctx context.Context, settings ...string) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, u.Timeout)
	defer cancel()
	var b bus
	defer b.release()
	p, err := b.properties(ctx, u.Name)
	paths := map[string][]string{}
	for _, name := range settings {
		paths[name] = append(get[[]string](p, name), p.text(name))
		for _, row := range p.rows(name) {
			paths[name] = append(paths[name], field[string](row, 0))
		}
	}
	return paths, err
}
