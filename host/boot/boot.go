// Package boot gives a new kernel one trial boot under Debian's GRUB.
//
// A pin makes the running kernel GRUB's default, with a copy of its initrd. The candidate is the first entry of
// grub.cfg, which would boot without the pin. The pin holds while custom.cfg has the line that reads Theseus's menu.
// That line is written last and removed first, so each step survives a power cut, and may be repeated.
package boot

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// The deb's postrm knows these paths too.
const (
	grubDir    = "/boot/grub"
	grubFile   = grubDir + "/grub.cfg"
	customFile = grubDir + "/custom.cfg"
	ownDir     = grubDir + "/theseus"
	menuFile   = ownDir + "/menu.cfg"
	pinFile    = ownDir + "/pin.json"
	triedFile  = ownDir + "/tried"
	keptInitrd = "/boot/theseus.initrd"
	expiryFile = "/etc/kernel/postinst.d/theseus-unpin"
	envName    = "/theseus.env" // in ownDir, or in one of efiDirs
)

var efiDirs = []string{"/boot/efi", "/efi"}

func imageOf(release string) string  { return "/boot/vmlinuz-" + release }
func initrdOf(release string) string { return "/boot/initrd.img-" + release }

// Stage is how far a trial has come.
type Stage string

const (
	Unpinned Stage = ""
	Pinned   Stage = "pinned" // there is no candidate
	Untried  Stage = "untried"
	OnTrial  Stage = "on-trial" // the candidate runs, and the next boot would be the fallback's
	Failed   Stage = "failed"
)

// Status describes a host's pin.
type Status struct {
	Stage     Stage  `json:"stage,omitempty"`
	Fallback  string `json:"fallback,omitempty"`  // the pinned release
	Candidate string `json:"candidate,omitempty"` // a release, followed by a remark if only its initrd is new
	Skipped   bool   `json:"skipped,omitempty"`   // the trial has failed because GRUB did not start it
}

// HoldsBack reports whether the pin keeps a candidate from running.
func (s Status) HoldsBack() bool { return s.Stage == Untried || s.Stage == Failed }

// KeepsOutBadKernel reports whether the candidate has really been started, and has failed.
func (s Status) KeepsOutBadKernel() bool { return s.Stage == Failed && !s.Skipped }

// Note explains the pin to an operator. It returns "" if there is none.
func (s Status) Note() string {
	pinned := "Theseus has pinned kernel " + s.Fallback
	switch {
	case s.Stage == Pinned:
		return pinned + " until the end of this host's current or next turn"
	case s.Stage == Untried:
		return fmt.Sprintf("%s until `theseus host reboot` gives kernel %s its trial boot", pinned, s.Candidate)
	case s.Stage == OnTrial:
		return fmt.Sprintf("%s until the running kernel %s has passed a turn", pinned, s.Candidate)
	case s.Skipped:
		return fmt.Sprintf("%s, because GRUB did not start the trial boot of kernel %s: it may be unable to write to its disk; "+
			"`sudo theseus host disable` removes the pin", pinned, s.Candidate)
	case s.Stage == Failed:
		return fmt.Sprintf("%s, because kernel %s failed its trial boot: "+
			"a later kernel gets a new trial, and so does this one if you delete %s", pinned, s.Candidate, triedFile)
	}
	return ""
}

// pin is the content of pinFile.
type pin struct {
	Entry         entry
	Image, Initrd stamp // of the kernel's own files, when it was pinned
	Env           envBlock
}

// tried is the content of triedFile.
type tried struct {
	Candidate stamp  // so that another build of the same release gets a trial too
	Boot      string // ID of the boot that armed the trial
}

// marker is the kernel argument that identifies a trial boot.
func marker(armedIn string) string { return "theseus.trial=" + armedIn }

func kernelArgs() []string { return strings.Fields(readText("/proc/cmdline")) }

// Loader is the state of the boot loader at one moment. Read it anew for each step, and let no steps overlap.
type Loader struct {
	Status
	now   model.Boot
	grub  grubConfig
	pin   pin
	tried tried
	build stamp // of the candidate
}

// Read changes nothing, and runs no program.
func Read(now model.Boot) (Loader, error) {
	l := Loader{now: now, grub: readGrub()}
	if !strings.Contains(readText(customFile), hook) {
		return l, nil
	}
	if err := json.Unmarshal([]byte(readText(pinFile)), &l.pin); err != nil {
		return l, model.Problemf(model.Refused, "%s is missing or damaged: `sudo theseus host disable` removes the kernel's pin", pinFile)
	}
	json.Unmarshal([]byte(readText(triedFile)), &l.tried) // without this file, the candidate is untried
	l.Fallback = l.pin.Entry.Release
	switch first := l.grub.first.Release; {
	case l.grub.check() != nil || stampOf(imageOf(l.Fallback)) == 0: // the menu yields to the operator's choice
	case first != l.Fallback:
		l.Candidate = first
		l.build = stampOf(imageOf(first))
	case l.pin.copyFits() && stampOf(initrdOf(first)) != l.pin.Initrd:
		l.Candidate = first + " (new initrd)"
		l.build = stampOf(initrdOf(first))
	}
	l.Stage = l.stage()
	l.Skipped = l.Stage == Failed && l.pin.Env.armed()
	return l, nil
}

func (l Loader) stage() Stage {
	switch {
	case l.Candidate == "":
		return Pinned
	case l.Candidate == l.now.Kernel || slices.Contains(kernelArgs(), marker(l.tried.Boot)):
		return OnTrial
	case l.tried.Candidate == l.build && l.tried.Boot != l.now.ID:
		return Failed
	}
	return Untried
}

// copyFits reports whether the modules in keptInitrd still belong to the pinned kernel.
func (p pin) copyFits() bool { return p.Initrd != 0 && stampOf(imageOf(p.Entry.Release)) == p.Image }
