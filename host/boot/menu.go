package boot

import (
	"fmt"
	"path/filepath"
	"strings"
)

// hook is the line of custom.cfg that reads menuFile.
const hook = `if [ -f $prefix/theseus/menu.cfg ]; then source $prefix/theseus/menu.cfg; fi # Theseus pins a kernel` + "\n"

func addHook() error {
	return editCustom(func(text string) string {
		if text != "" && !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		return text + hook
	})
}

func removeHook() error {
	return editCustom(func(text string) string { return strings.ReplaceAll(text, hook, "") })
}

// fallbackEntry reads grub.cfg again, without the pin, if the pinned kernel has been removed.
const fallbackEntry = `# Theseus writes this file. "theseus host disable --unpin" removes it.
menuentry 'Linux %s, pinned by Theseus' %s--id theseus-fallback {
%s	boot
	set theseus_unpinned=true
	export theseus_unpinned
	configfile $prefix/grub.cfg
}
`

// trialEntry reboots if GRUB cannot load the kernel, rather than wait at the menu.
const trialEntry = `menuentry 'Linux %s, on trial' %s--id theseus-trial {
%s	boot
	reboot
}
`

// trialArgs make a panic end in a reboot, and a failure in the initrd of initramfs-tools or dracut too.
const trialArgs = "panic=10 rd.shell=0 rd.emergency=reboot systemd.wants=" + timerUnit

// choice yields to a default that the operator sets later, and to grub-reboot.
const choice = `if [ -z "$boot_once$theseus_unpinned" ]; then
	if [ %s ]; then
		set default=theseus-fallback
%s	fi
fi
`

// trialChoice chooses the trial only once GRUB has recorded that it did. A disk that GRUB cannot write causes no loop.
const trialChoice = `		%s
		load_env --file $theseus_env theseus_trial
		if [ "$theseus_trial" = armed ]; then
			set theseus_trial=used
			if save_env --file $theseus_env theseus_trial; then set default=theseus-trial; fi
		fi
`

// menu returns the text of menuFile. It has a trial of g's first entry unless marker is "".
func (p pin) menu(g grubConfig, marker string) string {
	var access, trial string
	if g.first.Unrestricted {
		access = "--unrestricted "
	}
	body := p.Entry.commands()
	if p.copyFits() {
		body = strings.ReplaceAll(body, filepath.Base(initrdOf(p.Entry.Release)), filepath.Base(keptInitrd))
	}
	text := fmt.Sprintf(fallbackEntry, p.Entry.Release, access, body)
	if marker != "" {
		body = linuxLine.ReplaceAllString(g.first.commands(), "$1 "+trialArgs+" "+marker+"$3")
		text += fmt.Sprintf(trialEntry, g.first.Release, access, body)
		trial = fmt.Sprintf(trialChoice, p.Env.locate())
	}
	var tests []string
	for _, value := range g.following() {
		tests = append(tests, `"x$default" = 'x`+value+`'`)
	}
	return text + fmt.Sprintf(choice, strings.Join(tests, " -o "), trial)
}
