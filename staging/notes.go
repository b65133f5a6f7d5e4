package staging

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"unicode"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Notes is what the package says to operators, or "". It is a file beside the manifest: releases
// that know no notes refuse a field that they do not know, and pass over a file that the sums cover.
func (p *Package) Notes() (string, error) {
	if _, there := p.entries[archivefile.NotesName]; !there {
		return "", nil
	}
	list, err := p.small(archivefile.SumsName)
	if err != nil {
		return "", err
	}
	all, err := parseSums(list)
	if err != nil {
		return "", err
	}
	text, err := p.small(archivefile.NotesName)
	if err != nil {
		return "", err
	}
	if sha256.Sum256(text) != all[archivefile.NotesName] {
		return "", changed(archivefile.NotesName)
	}
	if why := unreadable(text); why != "" {
		return "", archivefile.Refused("%s: %s", archivefile.NotesName, why)
	}
	return string(text), nil
}

func (r Recipe) checkNotes() error {
	if r.Notes == nil {
		return nil
	}
	if why := unreadable(r.Notes); why != "" {
		return model.Problemf(model.Refused, "build the package: the notes for operators: %s", why)
	}
	return nil
}

func (r Recipe) packNotes(to archivefile.Packer) error {
	if r.Notes == nil {
		return nil
	}
	return packFile(to, archivefile.NotesName, 0o644, int64(len(r.Notes)), bytes.NewReader(r.Notes))
}

// unreadable says why a text cannot be shown as it is, on a page and in a terminal; or "".
func unreadable(text []byte) string {
	const plain = "it must be plain text in UTF-8, with Unix line ends and no characters that change the direction of text"
	odd := func(r rune) bool {
		return unicode.IsControl(r) && r != '\n' && r != '\t' || unicode.Is(unicode.Bidi_Control, r)
	}
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return "it is empty: leave it out"
	case len(text) > archivefile.NotesLimit:
		return "it is too long: write at most 16 KiB, and where to read more"
	case !utf8.Valid(text):
		return plain
	}
	if at := bytes.IndexFunc(text, odd); at >= 0 {
		r, _ := utf8.DecodeRune(text[at:])
		return fmt.Sprintf("%s: character %+q: %s", textfile.Position(text, at), r, plain)
	}
	return ""
}
