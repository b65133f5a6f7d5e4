package release

import (
	"bytes"
	"strings"
)

// The code in stamp*.go defines the text that gives a binary's version without running it:
//
//	theseus-version:theseusd=1.1.0;
//
// The linker stores the stamp in a variable of package main. --version prints from the same
// variable, so the file and the running program always agree. The platform comes from the
// executable's header.

// Stamp is a parsed version stamp.
type Stamp struct{ Program, Version string }

const (
	prefix = "theseus-version:"
	limit  = 192 // maximum length of a stamp, in bytes

	// validChars are the characters allowed in program names and versions.
	validChars = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.+-"
)

// NoVersion is the version of an unstamped binary, such as one from a plain `go build`.
const NoVersion = "0.0.0-dev"

// StampText returns the stamp for a program and version.
func StampText(program, version string) string { return prefix + program + "=" + version + ";" }

// StampVersion returns the version in the stamp text. It falls back to the module's version, and then to NoVersion.
func StampVersion(text string) string {
	if s, ok := parseTheseus([]byte(text)); ok {
		return s.Version
	}
	return moduleVersion()
}

// parseTheseus reads the stamp at the beginning of text.
func parseTheseus(text []byte) (s Stamp, ok bool) {
	rest, begins := bytes.CutPrefix(text[:min(len(text), limit)], []byte(prefix))
	body, _, ends := bytes.Cut(rest, []byte(";"))
	program, version, both := strings.Cut(string(body), "=")
	valid := begins && ends && both && program != "" && version != "" && !strings.ContainsFunc(program+version, invalidChar)
	return Stamp{program, strings.TrimPrefix(version, "v")}, valid
}

func invalidChar(r rune) bool { return !strings.ContainsRune(validChars, r) }

// StampFinder is a writer that scans a file for stamps, using a bounded amount of memory.
type StampFinder struct {
	header []byte // the beginning of the file
	rest   []byte // unscanned bytes, which may hold the start of a stamp
	found  []Stamp
	window []byte  // the last bytes, searched for Go's build information
	module []Stamp // the version from the build information; at most one
}

// chunkSize is the number of bytes searched at a time.
const chunkSize = 64 << 10

func (f *StampFinder) Write(p []byte) (int, error) {
	f.header = append(f.header, p[:min(len(p), headerSize-len(f.header))]...)
	for left := p; len(left) > 0; {
		n := min(len(left), chunkSize)
		f.rest = append(f.rest, left[:n]...)
		f.searchModule(left[:n])
		left = left[n:]
		f.search(limit)
	}
	return len(p), nil
}

func (f *StampFinder) searchModule(p []byte) {
	if f.module != nil {
		return
	}
	f.window = append(f.window, p...)
	if s, ok := parseModule(f.window); ok {
		f.module = []Stamp{s}
	}
	f.window = append(f.window[:0], f.window[max(0, len(f.window)-limit):]...)
}

// Stamps returns the first two stamps found; a valid binary has exactly one. If there is none, it returns the
// module's version.
func (f *StampFinder) Stamps() []Stamp {
	if f.search(len(prefix)); f.found == nil {
		return f.module
	}
	return f.found
}

// search parses each possible stamp in the buffer, provided that at least need bytes of the stamp have
// arrived. It keeps the remaining bytes for the next call.
func (f *StampFinder) search(need int) {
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
		if s, ok := parseTheseus(data); ok && len(f.found) < 2 {
			f.found = append(f.found, s)
		}
		data = data[len(prefix):]
	}
	f.rest = append(f.rest[:0], data...)
}
