package fakehost

import (
	"cmp"
	"fmt"
	"strings"
)

// Answer installs a program, or extends it. call is its name, optionally followed by a part of its arguments.
// Such a call runs script, which can use only the shell's builtins. The latest matching answer wins, and a
// call without one fails.
func (h *Host) Answer(call, script string) {
	name, args, _ := strings.Cut(call, " ")
	head := "#!/bin/sh\nprintf '%s\\n' \"" + name + " $*\" >>" + h.calls + "\ncase \"$*\" in\n"
	earlier := cmp.Or(strings.TrimPrefix(h.Read("/usr/bin/"+name), head), "*) echo unexpected call >&2; exit 99;;\nesac\n")
	h.Files(fmt.Sprintf("/usr/bin/%s*=%s*'%s'*) %s;;\n%s", name, head, args, script, earlier))
}

// Prints is Answer for a call that prints lines and succeeds.
func (h *Host) Prints(call string, lines ...string) {
	h.Answer(call, "printf '%s\\n' '"+strings.ReplaceAll(strings.Join(lines, "\n"), "'", `'\''`)+"'")
}

// Calls returns and forgets the calls of programs, and the jobs that systemd was given.
func (h *Host) Calls() string {
	defer h.Files("-" + h.calls)
	return strings.ReplaceAll(strings.TrimSpace(h.Read(h.calls)), "\n", ", ")
}

// Debian installs an apt and a dpkg that have version 1 of the package lib, and a security update to version 2.
func (h *Host) Debian() {
	h.Files("/var/lib/dpkg/status", "/var/lib/apt/lists/main_Packages=list", "/var/lib/apt/lists/lock", "/var/lib/apt/lists/partial/", "/boot/")
	h.Prints("dpkg-query", "installed lib")
	h.Prints("dpkg-query ${Version}", "installed lib amd64 1")
	h.Prints("dpkg-query --listfiles", "/lib", "/lib/lib.so")
	h.Prints("dpkg --get-selections", "lib install")
	h.Prints("dpkg --print-architecture", "amd64")
	h.Prints("dpkg-deb", "Package: lib", "Version: 2", "Architecture: amd64")
	h.Prints("apt-get", "Inst lib [1] (2 Debian-Security:12 [amd64])")
	h.Prints("apt-cache", "Package: lib", "Installed-Size: 1")
	h.Prints("apt-cache policy", " 500 file:/security ./ Packages", "     release o=Debian,a=stable-security")
	h.Prints("apt-cache policy --", "lib:", "  Installed: 1", "  Candidate: 2", "  Version table:", "     2 500",
		"        500 file:/security ./ Packages", " *** 1 100", "        100 /var/lib/dpkg/status")
	h.Prints("systemd-run")
	h.Unit("theseus-patch.service", Inactive)
}

// RedHat sets up a dnf with one update, of the package lib.
func (h *Host) RedHat() {
	h.Prints("cp")
	h.Prints("dnf")
	h.Answer("dnf check-update", "echo 'lib.x86_64  2-1  repo'; exit 100")
	h.Answer("dnf upgrade", "echo 'Upgrading:\n lib x86_64 2-1 repo 1 k\n'; exit 1")
	h.Prints("rpm --all", "lib x86_64 0:1-1", "lib x86_64 0-1", "gpg-pubkey (none) 1-1")
	h.Prints("rpm --list", "/lib/lib.so")
}
