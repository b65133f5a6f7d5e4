package staging

import (
	"bytes"
	"crypto/sha256"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Notes returns the package's notes for operators, or "". They are a separate file because older
// releases refuse unknown manifest fields, but accept any file that the sums cover.
func (p *Package) Notes() (string, error) {
	if _, there := p.entries[archivefile.NotesName]; !there {
		return "", nil
	}
	list, err := p.readSmall(archivefile.SumsName)
	if err != nil {
		return "", err
	}
	all, err := parseSums(list)
	if err != nil {
		return "", err
	}
	text, err := p.readSmall(archivefile.NotesName)
	if err != nil {
		return "", err
	}
	if sha256.Sum256(text) != all[archivefile.NotesName] {
		return "", changed(archivefile.NotesName)
	}
	if err := archivefile.CheckNotes(text); err != nil {
		return "", archivefile.Refused("%s: %v", archivefile.NotesName, err)
	}
	return string(text), nil
}

func (r Recipe) checkNotes() error {
	if r.Notes == nil {
		return nil
	}
	if err := archivefile.CheckNotes(r.Notes); err != nil {
		return model.Problemf(model.Refused, "build the package: the notes for operators: %v", err)
	}
	return nil
}

func (r Recipe) packNotes(to archivefile.Packer) error {
	if r.Notes == nil {
		return nil
	}
	return packFile(to, archivefile.NotesName, 0o644, int64(len(r.Notes)), bytes.NewReader(r.Notes))
}
