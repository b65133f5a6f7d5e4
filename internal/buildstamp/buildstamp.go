// Package buildstamp defines the text that gives a binary's version without running it:
//
//	theseus-version:theseusd=1.1.0;
//
// The linker stores the stamp in a variable of package main. --version prints from the same
// variable, so the file and the running program always agree. The platform comes from the
// executable's header.
package buildstamp

import (
	"bytes"
	"strings"
)

// Stamp is what one text says.
type Stamp struct{ Program, Version string }

const (
	prefix = "theseus-version:"
	limit  = 192 // of the whole text, in bytes

	// letters are those that names of programs and versions have.
	letters = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.+-"
)

// None is the version of a program that has none, such as one from a plain `go build`.
const None = "0.0.0-dev"

// Text is the stamp of a program.
func Text(program, version string) string { return prefix + program + "=" + version + ";" }

// Version returns the running program's version: that of its stamp, else that of its module, else None.
func Version(text string) string {
	if s, is := parse([]byte(text)); is {
		return s.Version
	}
	return moduleVersion()
}

// parse reads the stamp at the beginning of text.
func parse(text []byte) (s Stamp, is bool) {
	rest, begins := bytes.CutPrefix(text[:min(len(text), limit)], []byte(prefix))
	said, _, ends := bytes.Cut(rest, []byte(";"))
	program, version, both := strings.Cut(string(said), "=")
	whole := begins && ends && both && program != "" && version != "" && !strings.ContainsFunc(program+version, odd)
	return Stamp{program, strings.TrimPrefix(version, "v")}, whole
}

func odd(r rune) bool { return !strings.ContainsRune(letters, r) }

// Finder finds the stamps in the bytes that are written to it. It holds few of
// them at a time, however long the file is.
type Finder struct {
	header []byte // the beginning of the file
	rest   []byte // a stamp may begin here that has not come whole
	found  []Stamp
	window []byte  // the last bytes, for the build information
	module []Stamp // from that: none or one
}

// portion is how many bytes are searched at once.
const portion = 64 << 10

func (f *Finder) Write(p []byte) (int, error) {
	f.header = append(f.header, p[:min(len(p), headerSize-len(f.header))]...)
	for left := p; len(left) > 0; {
		n := min(len(left), portion)
		f.rest = append(f.rest, left[:n]...)
		f.searchModule(left[:n])
		left = left[n:]
		f.search(limit)
	}
	return len(p), nil
}

func (f *Finder) searchModule(p []byte) {
	if f.module != nil {
		return
	}
	f.window = append(f.window, p...)
	if s, is := parseModule(f.window); is {
		f.module = []Stamp{s}
	}
	f.window = append(f.window[:0], f.window[max(0, len(f.window)-limit):]...)
}

// Stamps returns the stamps in all that was written, two at most: a program has one. Without any,
// the version of the program's module counts.
func (f *Finder) Stamps() []Stamp {
	if f.search(len(prefix)); f.found == nil {
		return f.module
	}
	return f.found
}

// search judges each prefix that has need bytes, and keeps what is not judged yet.
func (f *Finder) search(need int) {
	data := f.rest
	for {
		at := bytes.Index(data, []byte(prefix))
		if at < 0 {
			data = data[max(0, len(data)-len(prefix)+1):]
			break
		}
		if data = data[at:]; len(data) < need {
			break
		}
		if s, is := parse(data); is && len(f.found) < 2 {
			f.found = append(f.found, s)
		}
		data = data[len(prefix):]
	}
	f.rest = append(f.rest[:0], data...)
}
