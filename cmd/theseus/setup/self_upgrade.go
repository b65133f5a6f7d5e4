package setup

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/model"
)

// checkPinnable refuses keys that another user than root may have chosen. root is the prefix of the host's paths.
func (c *Config) checkPinnable(root string) error {
	for _, file := range slices.Concat([]string{c.path, root + hostpatch.HostKeysFile}, c.keyFiles) {
		if slices.Contains(c.TrustedKeys, strings.TrimSpace(file)) { // the key itself, and no file
			continue
		}
		if err := disk.CheckProtected(root, disk.AbsoluteRoot(file)); err != nil {
			return err
		}
	}
	return nil
}

// checkSelfUpgrade returns an error if --self-upgrade could not pin the member's keys.
func checkSelfUpgrade(ctx context.Context, config *Config) error {
	if len(config.TrustedKeys) == 0 && Running(ctx) {
		return model.Problemf(model.Refused, "--self-upgrade has no key to pin: set trusted-key in %s, and restart theseusd", ConfigFile)
	}
	return config.checkPinnable("")
}

// allowSelfUpgrade pins the member's keys for the root helper, and turns that on.
func allowSelfUpgrade(ctx context.Context, a *cli.App, config *Config) error {
	if err := hostpatch.AddHostKeys("", config.TrustedKeys); err != nil {
		return err
	}
	if _, err := run(ctx, "systemctl", "enable", "--now", host.HelperUnit); err != nil {
		return err
	}
	for _, key := range config.TrustedKeys {
		a.Tell(nil, "pinned the key %s: it is now worth root on this host", key)
	}
	return a.Tell(nil, "an upgrade also replaces the root helper, the CLI and the units. To end that, delete %s", hostpatch.HostKeysFile)
}
