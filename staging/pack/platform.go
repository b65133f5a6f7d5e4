package pack

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/release"
)

// This file derives the platform of a service from its ELF files. A release may bring a file for several processors
// and choose one at run time, as node does with prebuilds/linux-x64 and prebuilds/linux-arm64. The names of such
// alternatives tell them from a file that was built for the wrong hosts.

// processorName matches the name of a processor within a path.
var processorName = lazyregexp.New(`(?i)[^a-z0-9](x64|x86|amd64|ia32|i?[3-6]86|aarch64|arm(64|el|hf)?(v\d\w?)?|` +
	`(ppc|powerpc|mips|riscv|s390|loong)[a-z0-9]*)([^a-z0-9]|$)`)

const elfMagic = "\x7fELF"

// build is an ELF file.
type build struct{ path, platform string }

// builds lists the ELF files of a tree.
type builds []build

func (all *builds) add(path, platform string) {
	if platform != "" {
		*all = append(*all, build{path, platform})
	}
}

// platformOf returns the platform of an ELF file that begins with head. It returns "" for other files, and
// for ELF machine types that are not hosts, such as BPF or firmware.
func platformOf(head []byte) string {
	if !bytes.HasPrefix(head, []byte(elfMagic)) {
		return ""
	}
	var f release.StampFinder
	if _, err := f.Write(head[:min(len(head), 64)]); err != nil || strings.ToLower(f.Platform()) != f.Platform() {
		return ""
	}
	return f.Platform()
}

// platform returns the one platform on which every file or one of its alternatives runs, or "" if there are several.
func (all builds) platform() (string, error) {
	var fitting builds // one file for each platform that is still possible
	for i, group := range all.alternatives() {
		if i == 0 {
			fitting = group
		}
		var left builds
		for _, b := range fitting {
			if group.has(b.platform) && !left.has(b.platform) {
				left = append(left, b)
			}
		}
		if len(left) == 0 {
			return "", fmt.Errorf("%s is built for %s, but %s for %s: remove the files that the hosts cannot run, "+
				"or replace them with builds for the hosts' platform",
				group[0].path, group[0].platform, fitting[0].path, fitting[0].platform)
		}
		fitting = left
	}
	if len(fitting) != 1 {
		return "", nil
	}
	return fitting[0].platform, nil
}

func (all builds) has(platform string) bool {
	return slices.ContainsFunc(all, func(b build) bool { return b.platform == platform })
}

// alternatives groups the files of which a host needs only one. A group is a directory with entries that are named
// for processors. A plain file in that directory is their default, and any other file is a group by itself.
func (all builds) alternatives() (groups []builds) {
	offers := map[string]bool{}
	for _, b := range all {
		offers[b.choiceDir()] = true
	}
	index := map[string]int{}
	for _, b := range all {
		key := b.choiceDir()
		switch {
		case key != "":
		case offers[path.Dir(b.path)]:
			key = path.Dir(b.path)
		default:
			key = b.path
		}
		if _, known := index[key]; !known {
			index[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[key]] = append(groups[index[key]], b)
	}
	return groups
}

// choiceDir returns the directory above the first element of the file's path that names a processor, or "".
func (b build) choiceDir() string {
	at := processorName.FindIndex([]byte(b.path))
	if at == nil {
		return ""
	}
	return path.Dir(b.path[:at[0]+1])
}
