package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

// everyCommand returns root and its subcommands, as the help lists them.
func everyCommand(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, everyCommand(sub)...)
	}
	return all
}

// allFlags returns a command's flags, including inherited ones.
func allFlags(c *cobra.Command) (all []*pflag.Flag) {
	c.InheritedFlags() // this call makes cobra add the inherited flags to c.Flags()
	c.Flags().VisitAll(func(f *pflag.Flag) { all = append(all, f) })
	return all
}

// otherValue returns a valid value other than the flag's default.
func otherValue(t *testing.T, f *pflag.Flag) (text, value string) {
	if v, is := f.Value.(*cli.Choice); is {
		return v.Of[1], v.Of[1]
	}
	switch kind := f.Value.Type(); kind {
	case "string":
		return "some-text", "some-text"
	case "bool":
		return "true", "true"
	case "int", "int64", "uint64":
		return "7", "7"
	case "duration":
		return "17m", "17m0s"
	case "stringSlice", "stringArray":
		return "one,two", "[one,two]"
	default:
		t.Fatalf("no value for --%s, a %s", f.Name, kind)
		return "", ""
	}
}

func TestVariables_EveryFlag(t *testing.T) {
	count := 0
	for i, c := range everyCommand(rootCommand(&cli.App{})) {
		var fresh *cobra.Command
		for j, f := range allFlags(c) {
			name := cli.Variable(c, f)
			if name == "" {
				continue
			}
			count++
			if fresh == nil || allFlags(fresh)[j].Value.String() != f.Value.String() { // an alias has set it
				fresh = everyCommand(rootCommand(&cli.App{}))[i]
			}
			g := allFlags(fresh)[j]
			text, want := otherValue(t, g)
			if err := cli.FromEnvironment(fresh, func(asked string) string {
				if asked == name {
					return text
				}
				return ""
			}); err != nil {
				t.Errorf("%s --%s: %v", c.CommandPath(), f.Name, err)
			}
			if got := g.Value.String(); got != want || !g.Changed {
				t.Errorf("%s --%s from %s: %q, want %q", c.CommandPath(), f.Name, name, got, want)
			}
			if !strings.HasSuffix(f.Usage, "["+name+"]") {
				t.Errorf("%s --%s: the help does not name %s: %s", c.CommandPath(), f.Name, name, f.Usage)
			}
		}
	}
	if count < 150 {
		t.Errorf("%d flags: too few, some commands were missed", count)
	}
}

func TestVariables_Unambiguous(t *testing.T) {
	for _, c := range everyCommand(rootCommand(&cli.App{})) {
		var seen []string
		for _, f := range allFlags(c) {
			name := cli.Variable(c, f)
			if name != "" && (slices.Contains(seen, name) || slices.Contains([]string{"THESEUS_KEY", "THESEUS_TOKEN"}, name)) {
				t.Errorf("%s --%s: %s is taken", c.CommandPath(), f.Name, name)
			}
			seen = append(seen, name)
		}
	}
	for name, want := range map[string]string{"key": "THESEUS_PACKAGE_BUILD_KEY", "output": "THESEUS_PACKAGE_BUILD_OUTPUT",
		"on-failure": "THESEUS_ON_FAILURE", "endpoint": "THESEUS_ENDPOINT", "bin": "THESEUS_BIN"} {
		path := []string{"package", "build"}
		if name == "on-failure" {
			path = []string{"system", "upgrade", "start"}
		}
		c, _, err := rootCommand(&cli.App{}).Find(path)
		if err != nil {
			t.Fatal(err)
		}
		allFlags(c)
		if got := cli.Variable(c, c.Flags().Lookup(name)); got != want {
			t.Errorf("--%s: %s, want %s", name, got, want)
		}
	}
}

func TestVariables_OverriddenByFlag(t *testing.T) {
	c, _, err := rootCommand(&cli.App{}).Find([]string{"system", "upgrade", "start"})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.ParseFlags([]string{"--deadline", "5m", "--format", "json"}); err != nil {
		t.Fatal(err)
	}
	if err := cli.FromEnvironment(c, func(string) string { return "17m" }); err == nil {
		t.Error("17m was accepted as a number or a boolean")
	}
	for name, want := range map[string]string{"deadline": "5m0s", "output": "json", "format": "json", "probation": "17m0s"} {
		if got := c.Flags().Lookup(name).Value.String(); got != want {
			t.Errorf("--%s: %s, want %s", name, got, want)
		}
	}
}

// pflag takes the first text in backquotes for the name of a flag's value.
func TestFlags_HelpShowsOneWordPlaceholders(t *testing.T) {
	for _, c := range everyCommand(rootCommand(&cli.App{})) {
		for _, f := range allFlags(c) {
			if name, _ := pflag.UnquoteUsage(f); strings.Contains(name, " ") || strings.HasPrefix(name, "-") {
				t.Errorf("%s --%s shows %q as its value", c.CommandPath(), f.Name, name)
			}
		}
	}
}
