package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Choice is a flag value restricted to a list of words.
type Choice struct {
	text *string
	Of   []string
}

// OneOf returns a Choice whose default is the first word.
func OneOf(text *string, of ...string) *Choice {
	*text = of[0]
	return &Choice{text, of}
}

func (v *Choice) String() string {
	if v.text == nil { // pflag calls String on a zero value
		return ""
	}
	return *v.text
}

func (v *Choice) Type() string { return "string" }

func (v *Choice) Set(text string) error {
	if text != "" && !slices.Contains(v.Of, text) { // an empty value is refused later
		return fmt.Errorf("expected %s", strings.Join(v.Of, " or "))
	}
	*v.text = text
	return nil
}

// reservedVariables returns the variables that do not correspond to the flag of the same name.
func reservedVariables() []string { return []string{"THESEUS_KEY", "THESEUS_TOKEN"} }

// fromVariable is the annotation that marks a flag as set from the environment.
const fromVariable = "environment"

// ownVariable is the annotation of OwnVariable.
const ownVariable = "own variable"

// OwnVariable puts the command's name into a flag's variable, because the plain one has another meaning.
func OwnVariable(f *pflag.Flag) { f.Annotations = map[string][]string{ownVariable: {}} }

// Variable returns a flag's environment variable, or "". If the plain name would clash, it includes the
// command's name.
func Variable(c *cobra.Command, f *pflag.Flag) string {
	if f.Name == "help" || f.Name == "version" && !c.HasParent() {
		return ""
	}
	name := spelled(c.Root().Name(), f.Name)
	global := c.Root().PersistentFlags().Lookup(f.Name)
	if global != nil && global != f || slices.Contains(reservedVariables(), name) || f.Annotations[ownVariable] != nil {
		return spelled(append(strings.Fields(c.CommandPath()), f.Name)...)
	}
	return name
}

// WithAliases returns a variable, followed by the Digital Rebar variables that are read if it is unset.
func WithAliases(name string) []string {
	switch name {
	case "THESEUS_ENDPOINT":
		return []string{name, "RS_ENDPOINT", "RS_ENDPOINTS"}
	case "THESEUS_CATALOG":
		return []string{name, "RS_CATALOG"}
	}
	return []string{name}
}

func spelled(words ...string) string {
	return strings.ToUpper(strings.ReplaceAll(strings.Join(words, "_"), "-", "_"))
}

// FromEnvironment sets c's unset flags from the environment. It skips a flag whose alias was given on the
// command line.
func FromEnvironment(c *cobra.Command, env func(string) string) error {
	var given []pflag.Value
	c.Flags().Visit(func(f *pflag.Flag) { given = append(given, f.Value) })
	var errs []error
	c.Flags().VisitAll(func(f *pflag.Flag) {
		name := Variable(c, f)
		if name == "" || slices.Contains(given, f.Value) {
			return
		}
		if found := set(env, WithAliases(name)...); len(found) > 0 {
			given = append(given, f.Value)
			errs = append(errs, setFrom(c, f, found[0], env(found[0])))
		}
	})
	if err := errors.Join(errs...); err != nil {
		return Usage(c, err)
	}
	return nil
}

// setFrom sets a flag from a variable. Values of list flags are split at commas.
func setFrom(c *cobra.Command, f *pflag.Flag, name, text string) error {
	f.Annotations = map[string][]string{fromVariable: {name}}
	if list, is := f.Value.(pflag.SliceValue); is {
		f.Changed = true
		return list.Replace(strings.Split(text, ","))
	}
	err := c.Flags().Set(f.Name, text)
	var bad *pflag.InvalidValueError
	switch {
	case err != nil && f.Value.Type() == "bool":
		return fmt.Errorf("%s %q: expected true or false", name, text)
	case errors.As(err, &bad):
		return fmt.Errorf("%s %q: %w", name, text, bad.Unwrap())
	}
	return err
}

// ofEnvironment returns the environment variables that set the flags mentioned in text. A flag counts as
// mentioned if it appears as --flag, as the first word, or as "option flag". Elsewhere a word such as
// "catalog" is ordinary prose.
func ofEnvironment(c *cobra.Command, text string) (names []string) {
	words := strings.FieldsFunc(text, func(r rune) bool { return r != '-' && r != '_' && !unicode.IsLetter(r) })
	var flags []string
	for i, w := range words {
		if i == 0 || strings.HasPrefix(w, "--") || words[i-1] == "option" {
			flags = append(flags, strings.TrimLeft(w, "-"))
		}
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		for _, name := range f.Annotations[fromVariable] {
			if slices.Contains(flags, f.Name) && !slices.Contains(words, name) {
				names = append(names, name)
			}
		}
	})
	return names
}

// nameVariables adds each flag's variable to its help.
func nameVariables(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if name := Variable(c, f); name != "" && !strings.HasSuffix(f.Usage, "]") {
			f.Usage += " [" + name + "]"
		}
	})
	for _, sub := range c.Commands() {
		nameVariables(sub)
	}
}
