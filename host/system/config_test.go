package system

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestParseConfig(t *testing.T) {
	if c, err := ParseConfig([]byte(ConfigTemplate)); err != nil || !reflect.DeepEqual(c, Config{Undo: true}) {
		t.Errorf("the template: %+v, %v", c, err)
	}
	examples := ConfigTemplate[strings.Index(ConfigTemplate, "undo:"):]
	c, err := ParseConfig([]byte(regexp.MustCompile(`(?m)^# `).ReplaceAllString(examples, "")))
	want := Config{Exclude: []string{"grafana", "nvidia-*"}, Ignore: []string{"backup-*", "/mnt/usb"},
		Undo: true, Before: "tar -C / -czf /root/etc.tgz etc", After: "if etckeeper unclean; then etckeeper commit patch; fi",
		Healthy: "test -d /srv/data/www", Reboot: "systemctl reboot", PackageManager: "dnf", RemoveOldKernels: true, KernelPinned: true, NoRefresh: true}
	if err != nil || !reflect.DeepEqual(c, want) {
		t.Errorf("the template's examples: %+v, %v", c, err)
	}
	for name, want := range map[string]string{"nvidia-driver:i386": "excluded in host.yaml", "grafana-agent": "", "theseus": "Theseus upgrades itself"} {
		if got := c.WhyLeftOut(name, false); got != want {
			t.Errorf("%s is left out for %q, want %q", name, got, want)
		}
	}
}

func TestParseConfig_Mistakes(t *testing.T) {
	for text, want := range map[string]string{
		"\nexcludes: [a]":           `line 2, field "excludes": there is no such field`,
		"exclude: a b":              `"a b" is not the name of a package`,
		"exclude: [a, [b]]":         "is not the name of a package",
		"exclude: [*-dev]":          "put a value in quotes",
		"before: [ -d /x ]":         "expected a command",
		"after: if true":            `line 1, field "after": sh cannot parse it`,
		"reboot: a\nreboot: b":      `line 2, field "reboot": the field appears twice`,
		"reboot: a\n---\nreboot: b": "a second YAML document",
		"reboot: no":                "not true or false",
		"```yaml\nreboot: x":        "line 1: a Markdown code fence",
		"before: ! grep -q x y":     `a leading "!" as a tag`,
		"ignore: /a, /b":            "is not a unit or a mount point",
		"kernel-pinned: 6.1.0":      "expected true or false",
		"undo: ture":                `expected true or false, not "ture"`,
		`undo: "true"`:              "expected true or false, without quotes",
		"- grafana":                 "line 1: expected fields",
		"package-manager: zypper":   "expected apt or dnf",
		"exclude:\n\t- grafana\n":   "line 2",
	} {
		if _, err := ParseConfig([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestConfig_Patterns(t *testing.T) {
	c, err := ParseConfig([]byte(`{exclude: [microcode_ctl, "MariaDB-*", Nginx], ignore: [foo, "getty@*", /mnt/usb/, a\x2db.mount]}`))
	fakehost.DeepEqual(t, err, nil)
	for _, name := range []string{"microcode_ctl", "MariaDB-server", "nginx"} {
		fakehost.DeepEqual(t, c.Excludes(name), true)
	}
	for name, want := range map[string]bool{"foo.service": true, "foo.socket": false, "food.service": false,
		"getty@tty1.service": true, "/mnt/usb": true, "/mnt": false, `a\x2db.mount`: true} {
		if c.Ignores(name) != want {
			t.Errorf("%s is ignored: want %v", name, want)
		}
	}
}
