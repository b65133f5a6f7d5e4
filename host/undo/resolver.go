package undo

import (
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// No package owns resolvConf. Some replace it in a maintainer script, as systemd-resolved does, and their removal does not put it back.
const (
	resolvConf   = "/etc/resolv.conf"
	keptResolver = "/resolv.conf" // the file or link at the start of the installation

	keepResolver = `{ cp --archive --remove-destination ` + resolvConf + ` kept` + keptResolver + ` && sync kept` + keptResolver + ` || :; }`
)

// resolverLine returns the shell line that puts resolvConf back, if a package that goes back has replaced it and nobody has since.
func (k Kept) resolverLine(now entries) string {
	for _, one := range k.going() {
		scripts := disk.ReadText(now[one.Name].Info("preinst")) + disk.ReadText(now[one.Name].Info("postinst"))
		if strings.Contains(scripts, "resolv.conf") && one.Dir.replacedResolver() {
			return "copy " + shellword.Join(one.Dir.file(keptResolver), resolvConf) + " && sync /etc " + resolvConf + "\n"
		}
	}
	return ""
}

// replacedResolver follows no link, since a daemon may rewrite its target at any time.
func (d keptDir) replacedResolver() bool {
	copied, changed := linkChanged(d.file(keptResolver)), linkChanged(resolvConf)
	if copied.IsZero() {
		return false
	}
	return changed.IsZero() || !changed.Before(copied) && !changed.After(linkChanged(d.file(keptEnded)))
}

// linkChanged returns the zero time for a missing file.
func linkChanged(file string) time.Time {
	var stat unix.Stat_t
	if unix.Lstat(file, &stat) != nil {
		return time.Time{}
	}
	return time.Unix(stat.Ctim.Unix())
}
