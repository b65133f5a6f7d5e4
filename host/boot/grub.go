package boot

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// entry is a menu entry that grub-mkconfig has written for a kernel.
type entry struct {
	ID, Release  string
	Body         string
	Unrestricted bool // it boots without GRUB's password
}

// grubConfig is the operator's configuration of GRUB.
type grubConfig struct {
	text    string           // of grub.cfg and custom.cfg
	chosen  string           // the default entry
	first   entry            // zero unless it is Debian's entry for the newest kernel
	entries map[string]entry // by release
}

var (
	menuEntry   = lazyregexp.New(`(?ms)^[ \t]*menuentry ([^\n]*)\{\n(.*?)^[ \t]*\}`)
	entryID     = lazyregexp.New(`'(gnulinux-(simple|[^' ]+-advanced)-[^' ]*)'`)
	linuxLine   = lazyregexp.New(`(?m)^([ \t]*linux[ \t]+\S*/vmlinuz-(\S+).*?)([ \t]--([ \t].*)?)?$`) // arguments after -- are init's
	defaultLine = lazyregexp.New(`(?m)^[ \t]*(?:set )?default=(.*)`)
	savedLine   = lazyregexp.New(`(?m)^saved_entry=(.*)`)
	// These functions write to grubenv. The first would make a trial the default, and Ubuntu's would halt or divert the next boot.
	recordingLine = lazyregexp.New(`(?m)^[ \t]*(savedefault|recordfail|initrdfail)\n`)
	initrdChoice  = lazyregexp.New(`(?ms)^[ \t]*if \[ "\$\{initrdfail\}" = 1 \]; then\n(.*?)^[ \t]*else\n.*?^[ \t]*fi\n`)
)

// commands returns the body for a copy of e. With GRUB_FORCE_PARTUUID, Ubuntu's entries load the initrd only after an
// attempt without it has panicked. A copy records no attempts, so it always loads the initrd.
func (e entry) commands() string { return initrdChoice.ReplaceAllString(e.Body, "$1") }

func readGrub() grubConfig {
	return parseGrub(readText(grubFile)+readText(customFile), readText(grubDir+"/grubenv"))
}

func parseGrub(text, env string) grubConfig {
	g := grubConfig{text: text, chosen: lastValue(defaultLine, text), entries: map[string]entry{}}
	if g.chosen == "${saved_entry}" {
		g.chosen = lastValue(savedLine, env)
	}
	for i, m := range menuEntry.FindAllStringSubmatch(text, -1) {
		id, linux := entryID.FindStringSubmatch(m[1]), linuxLine.FindStringSubmatch(m[2])
		if id == nil || linux == nil {
			continue
		}
		e := entry{id[1], linux[2], recordingLine.ReplaceAllString(m[2], ""), strings.Contains(m[1], "--unrestricted")}
		if i == 0 {
			g.first = e
		}
		if _, seen := g.entries[e.Release]; !seen {
			g.entries[e.Release] = e
		}
	}
	return g
}

func lastValue(line *lazyregexp.Regexp, text string) (value string) {
	for _, m := range line.FindAllStringSubmatch(text, -1) {
		value = strings.Trim(m[1], "\"' \t")
	}
	return value
}

// following returns the defaults with which GRUB boots its newest kernel.
func (g grubConfig) following() []string {
	if strings.HasPrefix(g.first.ID, "gnulinux-simple-") {
		return []string{"", "0", "1>0", g.first.ID}
	}
	return []string{"", "0"}
}

// check returns an error unless GRUB would boot its first entry, and would obey a pin.
func (g grubConfig) check() error {
	switch {
	case stampOf("/etc/kernel/proxmox-boot-uuids") != 0:
		return errors.New("the host boots through proxmox-boot-tool, and only Debian's GRUB is supported")
	case g.text == "" || strings.Contains(g.text, "blscfg"):
		return errors.New("the boot loader is not Debian's GRUB")
	case !strings.Contains(g.text, "/custom.cfg"):
		return errors.New(grubFile + " does not read custom.cfg: restore /etc/grub.d/41_custom, and run `update-grub`")
	case strings.Contains(g.text, "check_signatures"):
		return errors.New("GRUB checks the signatures of its files, which Theseus cannot sign")
	case g.first.Release == "":
		return errors.New("the first entry in " + grubFile + " is not one of Debian's for a kernel")
	case !slices.Contains(g.following(), g.chosen):
		return fmt.Errorf("GRUB's default is set to %q, which Theseus leaves alone", g.chosen)
	}
	return nil
}
