package service

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// RootUsage is the help of the flag --root.
const RootUsage = "prefix for all host paths, like theseusd --service-root"

func adoptCommand(a *cli.App) *cobra.Command {
	var keys []string
	var root, member string
	var yes, allowWritableParent bool
	c := cli.Leaf("adopt PACKAGE", "Put a service that runs on this host under Theseus's control", 1, 1, func(c *cobra.Command, args []string) error {
		options, err := adoptOptions(root, keys)
		if err != nil {
			return err
		}
		options.Member, options.AllowWritableParent = member, allowWritableParent
		pkg, size, err := openPackage(args[0])
		if err != nil {
			return err
		}
		defer pkg.Close()
		plans, skipped, err := adopt.PlanAdoption(c.Context(), pkg, size, options)
		if err != nil {
			return err
		}
		for _, name := range skipped {
			a.Tell(nil, "%s is left out: none of its paths exists on this host", name)
		}
		for _, plan := range plans {
			for _, warning := range plan.EnvWarnings() {
				a.Tell(nil, "warning: %s", warning)
			}
		}
		if !yes {
			if err := confirmAdoption(c, a, plans, root); err != nil {
				return err
			}
		}
		for _, plan := range plans {
			if yes && len(plan.Keys) == 0 {
				a.Tell(nil, "warning: no key is trusted here, so the signature of this package was not checked; add --trusted-key K.pub")
			}
			done, err := plan.Adopt(c.Context())
			if err != nil {
				return err
			}
			a.Tell(nil, "%s", outcomeOf(plan, done))
			a.TellAll(done.Notes)
		}
		return nil
	})
	c.Long = `Put a service that runs on this host under Theseus's control. Run it once on each host, as root
if the service is a systemd unit. It needs no login.

The paths that the package's manifest names become links to the installed files, which move into a
tree: the first version to roll back to. Nothing is restarted. A directory that holds data or that
the service writes to is refused, and a failed adoption is undone. Repeat the command to finish an
interrupted adoption, or to allow other paths, another unit, user, commands or keys.

A host that has none of the paths gets the package's files, and you start the service.
A single missing path is installed if the package has the running version.`
	c.Flags().StringArrayVar(&keys, "trusted-key", nil, "public key, or file with one, that may sign this service's packages (repeatable; default: the keys of the last adoption, else those of /etc/theseus/config.yaml)")
	c.Flags().StringVar(&member, "member", "", "this host's member, for THESEUS_MEMBER (default: that of the last adoption, else the name in /etc/theseus/config.yaml, else the host name)")
	c.Flags().StringVar(&root, "root", "", RootUsage)
	c.Flags().BoolVar(&allowWritableParent, "allow-writable-parent", false, "allow the service to write in a directory above an adopted path; safe only if it does not locate that directory by the real path of its code")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cli.Offline(c)
}

// CheckRoot returns an error if the value of --root cannot be used.
func CheckRoot(root string) error {
	if info, err := os.Stat(root); root != "" && (err != nil || !info.IsDir()) {
		return model.Problemf(model.NotFound, "--root %s is not a directory", root)
	}
	return nil
}

func adoptOptions(root string, keys []string) (o adopt.Options, err error) {
	o.Root = root
	if err := CheckRoot(root); err != nil {
		return o, err
	}
	trust, err := staging.LoadTrust(keys, false)
	if err != nil {
		return o, err
	}
	o.Keys = trust.Keys()
	config, err := ReadMemberConfig(root)
	if err == nil {
		o.DefaultKeys, err = config.keys()
	}
	if len(keys) == 0 && err != nil {
		return o, fmt.Errorf("read the trusted keys of theseusd: %w; or name them with --trusted-key", err)
	}
	if o.DefaultMember = config.Name; o.DefaultMember == "" {
		o.DefaultMember, _ = os.Hostname()
	}
	return o, nil
}

func openPackage(path string) (f *os.File, size int64, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, model.Problemf(model.NotFound, "open the package: %v", err)
	}
	if !info.Mode().IsRegular() {
		return nil, 0, model.Problemf(model.Refused,
			"%s is not a file: name the package that `theseus package build` wrote", path)
	}
	if f, err = os.Open(path); err != nil {
		return nil, 0, fmt.Errorf("open the package: %w", err)
	}
	return f, info.Size(), nil
}

// outcomeOf describes a finished adoption in one line.
func outcomeOf(p adopt.Plan, done adopt.Adopted) string {
	adopted := "adopted " + p.Manifest.Name + " " + done.Version
	if !done.Installed {
		return adopted + "; nothing was restarted"
	}
	start := "start it with its supervisor"
	if p.Manifest.Unit != "" {
		start = "start it with `systemctl enable --now " + p.Manifest.Unit + "`"
	}
	return adopted + ", and installed its files; nothing was started: " + start
}

func confirmAdoption(c *cobra.Command, a *cli.App, plans []adopt.Plan, root string) error {
	for _, plan := range plans {
		for _, line := range describeAdoption(plan, strings.TrimSuffix(root, "/")) {
			a.Tell(nil, "%s", line)
		}
	}
	yes, err := a.AskYes(c.Context(), "Adopt? Nothing is restarted.")
	if !yes && c.Context().Err() == nil {
		return cli.Usage(c, errors.New("nothing was adopted: answer yes, or add --yes"))
	}
	return err
}

// describeAdoption lists the permissions that an adoption grants.
func describeAdoption(p adopt.Plan, root string) []string {
	m := p.Manifest
	lines := []string{"service " + m.Name}
	add := func(label, text string) { lines = append(lines, labelled(label, text)) }
	for _, path := range m.Paths {
		switch {
		case p.Installs:
			path += " (to the package's files)"
		case slices.Contains(p.Absent, path):
			path += " (does not exist yet; installed if " + m.Version + " runs)"
		}
		add("becomes a link", root+path)
	}
	if m.Unit != "" {
		add("unit", m.Unit)
	}
	if len(p.Keys) == 0 {
		add("trusted keys", "the keys that theseusd trusts; the signature of this package was not checked")
	} else {
		add("trusted keys", strings.Join(p.Keys, ", ")+"; this package is signed by "+p.Signer)
	}
	if p.OwnKeys {
		add("key lists", "can replace these keys, but cannot add further keys")
	}
	user, _ := shell.LookupUser(p.RunAs) // the plan has checked it
	add("commands run as", user.Name)
	if m.UnitEnvironment {
		add("commands get", "the environment of "+m.Unit+", with its secrets")
	}
	for _, name := range slices.Sorted(maps.Keys(m.Commands)) {
		lines = append(lines, commandLines(string(name), m.Commands[name])...)
	}
	return lines
}

func labelled(label, text string) string { return fmt.Sprintf("  %-17s%s", label+":", text) }

// commandLines returns the lines of a command, aligned after its name. Characters that could hide
// a part of the command are shown as escape sequences.
func commandLines(name, command string) (lines []string) {
	prefix := labelled(name, "")
	for line := range strings.SplitSeq(strings.Trim(command, " \t\n"), "\n") {
		var b strings.Builder
		for _, r := range line {
			if r == '\t' || unicode.IsPrint(r) {
				b.WriteRune(r)
			} else {
				b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
			}
		}
		lines = append(lines, prefix+b.String())
		prefix = strings.Repeat(" ", len(prefix))
	}
	return lines
}
