package system

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// ConfigFile must exist for Theseus to patch or reboot the host.
const ConfigFile = "/etc/theseus/host.yaml"

// ConfigTemplate is the file that `theseus host enable` writes.
const ConfigTemplate = `# This file allows Theseus to patch and reboot this host. "theseus host disable" ends that.

undo: true                            # keep the old versions, and reinstall them if a turn fails

# exclude: [grafana, "nvidia-*"]      # packages that a patch leaves out
# before: tar -C / -czf /root/etc.tgz etc   # runs as root before the first package is installed
# after: if etckeeper unclean; then etckeeper commit patch; fi   # and after the last
# healthy: test -d /srv/data/www      # runs as root, and succeeds if the host is well
# ignore: ["backup-*", /mnt/usb]      # units and mount points that do not count when the host is judged
# reboot: systemctl reboot
# remove-old-kernels: true            # a patch removes the kernels that "apt-get autoremove" would
# kernel-pinned: true                 # the host keeps booting its present kernel on purpose
# refresh: false                      # no daily refresh of the package lists, and no downloads for CVE ids
# package-manager: dnf                # only for a host that has apt too
`

// Config is the content of ConfigFile.
type Config struct {
	Exclude                        []string // patterns for names of packages
	UndoAnySeries                  []string // patterns for names of packages whose daemons may go back to another series
	UndoExclude                    []string // patterns for names of packages that never go back
	Ignore                         []string // patterns for names of units, and for mount points
	Before, After, Healthy, Reboot string   // lines for sh -c
	PackageManager                 string   // "apt", "dnf", or "" for the host's default
	Undo                           bool     // a patch keeps the old versions, and boots a new kernel on trial
	NoUndo                         bool     // undo is false, and not just missing
	NoRefresh                      bool     // only a patch refreshes the lists, or downloads debs
	RemoveOldKernels               bool
	KeepOldKernels                 bool // remove-old-kernels is false, and not just missing
	KernelPinned                   bool // for a pin that the boot loader's files do not show
}

var (
	excludePattern = lazyregexp.New(`^[\w*?][\w+.*?-]*$`)
	ignorePattern  = lazyregexp.New(`^(/[^,[\n]*|[\w*?][\w:@.*?\\-]*)$`)
)

var switchWord = lazyregexp.New(`^(?i:true|false|yes|no|on|off|always|never)$`)

// ParseConfig reads ConfigFile. Errors name the line.
func ParseConfig(text []byte) (c Config, err error) {
	var doc yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(text))
	switch err := d.Decode(&doc); {
	case errors.Is(err, io.EOF), err == nil && doc.Content[0].Tag == "!!null":
		return c, nil
	case err != nil:
		return c, manifest.SyntaxError(text, err)
	case doc.Content[0].Kind != yaml.MappingNode:
		return c, fmt.Errorf("line %d: expected fields such as `exclude: [NAME]`", doc.Content[0].Line)
	}
	if more := new(yaml.Node); d.Decode(more) == nil && more.Content[0].Tag != "!!null" {
		return c, fmt.Errorf("line %d: a second YAML document begins: remove the line ---", more.Line)
	}
	if err := manifest.CheckPlain(text, doc.Content[0]); err != nil {
		return c, err
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(doc.Content[0].Content, 2) {
		name := pair[0].Value
		if seen[name] {
			return Config{}, fmt.Errorf("line %d, field %q: the field appears twice: keep one", pair[0].Line, name)
		}
		seen[name] = true
		if err := c.set(name, pair[1]); err != nil {
			return Config{}, fmt.Errorf("line %d, field %q: %w", pair[0].Line, name, err)
		}
	}
	return c, nil
}

func (c *Config) set(name string, value *yaml.Node) (err error) {
	switch name {
	case "exclude":
		c.Exclude, err = parseList(value, excludePattern, `the name of a package: write a list such as [grafana, "nvidia-*"]`)
	case "undo-any-series":
		c.UndoAnySeries, err = parseList(value, excludePattern, `the name of a package: write a list such as [shop, "shop-*"]`)
		if value.Tag == "!!bool" {
			err = errors.New(`must list packages, such as [shop], or ["*"] for all`)
		}
	case "undo-exclude":
		c.UndoExclude, err = parseList(value, excludePattern, `the name of a package: write a list such as [shop, "shop-*"]`)
	case "ignore":
		c.Ignore, err = parseList(value, ignorePattern, `a unit or a mount point: write a list such as ["backup-*", /mnt/usb]`)
	case "before":
		c.Before, err = parseCommand(value, "")
	case "after":
		c.After, err = parseCommand(value, "")
	case "healthy":
		c.Healthy, err = parseCommand(value, "")
	case "reboot":
		c.Reboot, err = parseCommand(value, "; to patch without rebooting, use `theseus host patch --no-reboot`")
	case "remove-old-kernels":
		c.RemoveOldKernels, err = parseSwitch(value)
		c.KeepOldKernels = !c.RemoveOldKernels && value.Tag != "!!null"
	case "undo":
		c.Undo, err = parseSwitch(value)
		c.NoUndo = !c.Undo && value.Tag != "!!null"
	case "refresh":
		var on bool
		on, err = parseSwitch(value)
		c.NoRefresh = !on && value.Tag != "!!null"
	case "kernel-pinned":
		c.KernelPinned, err = parseSwitch(value)
	case "package-manager":
		if value.Value != "apt" && value.Value != "dnf" {
			return errors.New("expected apt or dnf")
		}
		c.PackageManager = value.Value
	default:
		return errors.New("there is no such field: use exclude, before, after, healthy, ignore, reboot, undo, undo-any-series, " +
			"undo-exclude, refresh, remove-old-kernels, kernel-pinned or package-manager")
	}
	return err
}

// parseCommand reads a line for sh. advice ends the error for a value such as "no".
func parseCommand(value *yaml.Node, advice string) (string, error) {
	switch {
	case value.Tag == "!!null":
		return "", nil
	case value.Kind != yaml.ScalarNode:
		return "", errors.New("expected a command: put it in quotes if it begins with [ or {")
	case value.Style == 0 && switchWord.MatchString(value.Value):
		return "", errors.New("expected a command, not true or false: remove the field" + advice)
	}
	return value.Value, shell.CheckSyntax(value.Value)
}

func parseSwitch(value *yaml.Node) (on bool, err error) {
	switch {
	case value.Decode(&on) == nil:
		return on, nil
	case value.Kind != yaml.ScalarNode:
		return false, errors.New("expected true or false")
	case value.Style != 0 && switchWord.MatchString(value.Value):
		return false, errors.New("expected true or false, without quotes")
	}
	return false, fmt.Errorf("expected true or false, not %.64q", value.Value)
}

// parseList reads a list, or a single item. expected describes a valid item.
func parseList(value *yaml.Node, valid *lazyregexp.Regexp, expected string) (list []string, err error) {
	items := value.Content
	if value.Kind != yaml.SequenceNode && value.Tag != "!!null" {
		items = []*yaml.Node{value}
	}
	for _, item := range items {
		if item.Kind != yaml.ScalarNode || !valid.MatchString(item.Value) {
			return nil, fmt.Errorf("%.64q is not %s", item.Value, expected)
		}
		list = append(list, item.Value)
	}
	return list, nil
}

// Excludes reports whether a package name matches Exclude, in any case. The name may end in ":architecture".
func (c Config) Excludes(name string) bool { return MatchesPackage(c.Exclude, name) }

// MatchesPackage reports whether a package's name matches one of the patterns, in any case.
func MatchesPackage(patterns []string, name string) bool {
	name = strings.ToLower(BareName(name))
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(strings.ToLower(pattern), name) })
}

// Ignores reports whether a unit's name or a mount point matches Ignore. A pattern may leave out ".service".
func (c Config) Ignores(name string) bool {
	return slices.ContainsFunc(c.Ignore, func(pattern string) bool {
		return matches(path.Clean(pattern), name) || matches(pattern+".service", name)
	})
}

// matches knows the wildcards * and ?. A backslash stands for itself, as in systemd's escaped names.
func matches(pattern, name string) bool {
	ok, _ := path.Match(strings.ReplaceAll(pattern, `\`, `\\`), name) // parseList rejects malformed patterns
	return ok
}

// WhyLeftOut returns why a patch must not change a package, or "".
func (c Config) WhyLeftOut(name string, held bool) string {
	switch {
	case BareName(name) == "theseus":
		return LeftOutSelf
	case held:
		return LeftOutHeld
	case c.Excludes(name):
		return LeftOutExcluded
	}
	return ""
}

// Values of model.PackageChange.LeftOut. Released helpers send them, so their words are fixed.
const (
	LeftOutSelf     = "Theseus upgrades itself"
	LeftOutHeld     = "held"
	LeftOutExcluded = "excluded in host.yaml"
	LeftOutWithheld = "withheld"
	LeftOutPhased   = "phased"
	LeftOutForeign  = "from another release of the distribution"
	LeftOutByDnf    = "held by dnf's excludes, locks, priorities or dependencies"
)
