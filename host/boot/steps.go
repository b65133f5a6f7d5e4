package boot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Step names an action that a member may ask of its host.
type Step string

const (
	StepPlan   Step = "plan"   // Loader.Plan
	StepPin    Step = "pin"    // Loader.Pin
	StepArm    Step = "arm"    // Loader.Arm
	StepDisarm Step = "disarm" // StopTimer
	StepAccept Step = "accept" // Loader.Accept
	StepSettle Step = "settle" // Loader.Settle
)

// pinsRunning reports whether the pin of an earlier turn is still needed, and names what is running.
func (l Loader) pinsRunning() bool {
	return l.HoldsBack() && l.Fallback == l.now.Kernel
}

// Plan returns an error that says why the running kernel cannot be a fallback.
func (l Loader) Plan(ctx context.Context) error {
	if l.pinsRunning() {
		return nil
	}
	_, err := l.newPin(ctx)
	return err
}

func (l Loader) newPin(ctx context.Context) (p pin, err error) {
	release := l.now.Kernel
	fromGrub := func(arg string) bool {
		return strings.HasPrefix(arg, "BOOT_IMAGE=") && strings.HasSuffix(arg, "/vmlinuz-"+release)
	}
	if err := l.grub.check(); err != nil {
		return p, err
	}
	if !slices.ContainsFunc(kernelArgs(), fromGrub) {
		return p, errors.New("the running kernel was not started by GRUB")
	}
	p = pin{Entry: l.grub.entries[release], Image: stampOf(imageOf(release)), Initrd: stampOf(initrdOf(release))}
	if p.Entry.Release == "" || p.Image == 0 {
		return p, fmt.Errorf("the running kernel %s is no longer in /boot, or not in %s", release, grubFile)
	}
	if strings.Contains(p.Entry.commands(), "initrdfail") {
		return p, errors.New("GRUB's entry may boot without an initrd, in an unknown way: unset GRUB_FORCE_PARTUUID, and run `update-grub`")
	}
	if err := checkSpace(release); err != nil {
		return p, err
	}
	p.Env, err = findEnvBlock(ctx)
	return p, err
}

// checkSpace allows for the copy, and for a new kernel whose initrd is written twice.
func checkSpace(release string) error {
	var disk unix.Statfs_t
	if err := unix.Statfs("/boot", &disk); err != nil {
		return fmt.Errorf("find the free space of /boot: %w", err)
	}
	needed := sizeOf(imageOf(release)) + 3*sizeOf(initrdOf(release)) - sizeOf(keptInitrd)
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < needed {
		return fmt.Errorf("a fallback needs %d MiB in /boot, but only %d MiB are free: remove old kernels", needed>>20+1, free>>20)
	}
	return nil
}

// Pin makes the running kernel the default. It fails if Plan does.
func (l Loader) Pin(ctx context.Context) error {
	if l.pinsRunning() {
		return nil
	}
	p, err := l.newPin(ctx)
	if err != nil {
		return err
	}
	if err := Unpin(ctx); err != nil {
		return err
	}
	if err := os.Mkdir(ownDir, 0o755); err != nil {
		return err
	}
	if p.Initrd != 0 {
		if err := copyFile(initrdOf(l.now.Kernel), keptInitrd); err != nil {
			return err
		}
	}
	if err := writeJSON(pinFile, p); err != nil {
		return err
	}
	if err := write(menuFile, p.menu(l.grub, "")); err != nil {
		return err
	}
	return addHook()
}

// Arm makes the next boot, and only that one, the trial of an untried candidate.
func (l Loader) Arm() error {
	if l.Stage == Unpinned {
		return nil
	}
	if l.Stage != Untried {
		return write(menuFile, l.pin.menu(l.grub, "")) // the copy of the initrd may no longer fit
	}
	if err := writeTimer(marker(l.now.ID)); err != nil {
		return err
	}
	if err := l.pin.Env.arm(); err != nil {
		return err
	}
	if err := write(menuFile, l.pin.menu(l.grub, marker(l.now.ID))); err != nil {
		return err
	}
	return writeJSON(triedFile, tried{l.build, l.now.ID})
}

// Accept makes a candidate that is on trial the default. Otherwise it is like Settle.
func (l Loader) Accept(ctx context.Context) error {
	if l.Stage == OnTrial {
		return Unpin(ctx)
	}
	return l.Settle(ctx)
}

// Settle withdraws a trial that has not begun, and removes the pin if there is no candidate. A rebuilt initrd
// counts only after a trial has failed: it asks for no reboot, so its pin could last for months.
func (l Loader) Settle(ctx context.Context) error {
	if l.Candidate == "" || l.grub.first.Release == l.Fallback && l.tried.Boot == "" {
		return Unpin(ctx)
	}
	if l.tried.Boot == l.now.ID {
		if err := remove(triedFile); err != nil {
			return err
		}
	}
	if err := write(menuFile, l.pin.menu(l.grub, "")); err != nil {
		return err
	}
	if err := StopTimer(ctx); err != nil {
		return err
	}
	return l.setExpiry()
}

// Unpin leaves the boot loader as it was before Pin.
func Unpin(ctx context.Context) error {
	if err := StopTimer(ctx); err != nil {
		return err
	}
	if err := removeHook(); err != nil {
		return err
	}
	for _, dir := range efiDirs {
		if err := remove(dir + envName); err != nil {
			return err
		}
	}
	return errors.Join(remove(keptInitrd), remove(ownDir), remove(expiryFile))
}
