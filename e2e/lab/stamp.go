package lab

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/localrun"
)

// versionPlaceholder returns a placeholder as long as version.
func versionPlaceholder(version string) string { return strings.Repeat("0", len(version)) }

// faultPlaceholder is linked into a build in the place of its fault; see internal/testrig/fault.
const faultPlaceholder = "theseus-fault-placeholder"

// stampsFault reports whether the fault is written into the binary after linking. The Makefile
// of an earlier commit does not accept the placeholder.
func (b Build) stampsFault() bool { return b.Fault != "" && b.Commit == "" }

// restamp copies a program and replaces its placeholders with the version and fault of build.
func restamp(from, to string, build Build) error {
	name := filepath.Base(from)
	image, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	err = overwrite(image, stamp(name, versionPlaceholder(build.Version)), stamp(name, build.Version))
	if err == nil && name == "theseusd" && build.stampsFault() {
		err = overwrite(image, []byte(faultPlaceholder), fmt.Appendf(nil, "%-*s", len(faultPlaceholder), build.Fault))
	}
	if err != nil {
		return fmt.Errorf("stamp a copy of %s: %w", from, err)
	}
	return localrun.WriteProgram(to, bytes.NewReader(image))
}

// overwrite replaces the only occurrence of old in image with a text of the same length.
func overwrite(image, old, with []byte) error {
	if n := bytes.Count(image, old); n != 1 || len(old) != len(with) {
		return fmt.Errorf("replace %q, which occurs %d times, with %q", old, n, with)
	}
	copy(image[bytes.Index(image, old):], with)
	return nil
}

// stamp returns the version string that the Makefile links into a binary.
func stamp(program, version string) []byte {
	return fmt.Appendf(nil, "theseus-version:%s=%s;", program, version)
}
