package staging

import (
	"errors"
	"io"

	"github.com/theseusd/theseus/staging/archivefile"
)

// A package of debs patches hosts that have no repository. Its manifest is a fixed text, and it has no version.

// debFacts checks that sha256sums lists only debs, the manifest and the notes.
func debFacts(all sums, by signature) (Facts, error) {
	f := facts(Manifest{}, all, by)
	for _, name := range all.names() {
		if file, is := archivefile.DebFile(name); is {
			f.Debs = append(f.Debs, file)
		} else if name != archivefile.ManifestName && name != archivefile.NotesName {
			return Facts{}, archivefile.Refused("%s does not belong in a package of debs: build it with `theseus package build --debs DIR`", name)
		}
	}
	if len(f.Debs) == 0 {
		return Facts{}, archivefile.Refused("it holds no deb: build it with `theseus package build --debs DIR`")
	}
	return f, nil
}

// CopyDebs calls store for each of Facts.Debs. As with Binary, the bytes are verified only once the
// reader reaches io.EOF, and the signature is not checked.
func (p *Package) CopyDebs(store func(file string, content io.Reader) error) error {
	text, err := p.readSmall(archivefile.SumsName)
	if err != nil {
		return err
	}
	all, err := parseSums(text)
	if err != nil {
		return err
	}
	if err := all.cover(p.entries); err != nil {
		return err
	}
	for _, e := range p.list {
		file, is := archivefile.DebFile(e.Name)
		if !is {
			continue
		}
		want := all[e.Name]
		r, err := open(e, &want)
		if err != nil {
			return err
		}
		if err := errors.Join(store(file, r), r.Close()); err != nil {
			return err
		}
	}
	return nil
}
