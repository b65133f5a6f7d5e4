package staging

import (
	"io"
	"slices"

	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Tree opens the inner tar of a service and returns its size. As with Binary, the bytes are verified only
// once the reader reaches io.EOF. A tar reader stops before io.EOF, so the caller must read the remaining
// bytes.
func (p *Package) Tree(service string) (io.ReadCloser, int64, error) {
	proof, err := p.Proof()
	if err != nil {
		return nil, 0, err
	}
	all, err := parseSums(proof.Sums)
	if err != nil {
		return nil, 0, err
	}
	name := archivefile.TreeName(service)
	e, there := p.entries[name]
	want, covered := all[name]
	if !there || !covered || !manifest.IsService(proof.Manifest) {
		return nil, 0, archivefile.Refused("it holds no service %q: use a package that was built from the manifest of that service", service)
	}
	r, err := open(e, &want)
	if err != nil {
		return nil, 0, err
	}
	return r, e.Size, nil
}

// serviceFacts reads the manifest of a service package. It checks that sha256sums lists one tree for each
// service, and otherwise only the manifest and the notes.
func serviceFacts(text []byte, all sums, by signature) (Facts, error) {
	m, err := manifest.Parse(text)
	if err != nil {
		return Facts{}, archivefile.Refused("%s, %v", archivefile.ManifestName, err)
	}
	f := facts(Manifest{Version: m.Version, Rules: m.Requires}, all, by)
	f.Service = m.Name
	expected := []string{archivefile.ManifestName, archivefile.NotesName}
	for _, s := range m.Services {
		name := archivefile.TreeName(s.Name)
		tree, there := all[name]
		if !there {
			return Facts{}, archivefile.Refused("%s names the service %s, but there is no %s: build the package with `theseus package build`", archivefile.ManifestName, s.Name, name)
		}
		expected = append(expected, name)
		f.Services = append(f.Services, s.Build(all[archivefile.ManifestName], tree))
	}
	for _, one := range m.Migrations {
		f.Migrations = append(f.Migrations, one.Record())
	}
	for _, name := range all.names() {
		if !slices.Contains(expected, name) {
			return Facts{}, archivefile.Refused("%s is not the tree of any service that %s names: a package contains either theseusd or services; leave the file out", name, archivefile.ManifestName)
		}
	}
	return f, nil
}
