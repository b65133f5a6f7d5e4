// Package helptext groups the flags of a command for its help, and renders the help as manual pages.
//
// It writes roff itself: cobra's generator treats the help as Markdown, which drops asterisks and
// table rows, and it puts the build date into each page.
package helptext

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// group is the flag annotation that holds the title of its group.
const group = "group"

// FlagGroup lists the named flags under a separate title in the help.
func FlagGroup(f *pflag.FlagSet, title string, names ...string) {
	for _, name := range names {
		if err := f.SetAnnotation(name, group, []string{title}); err != nil {
			panic(err) // a programming error: the flag is not defined
		}
	}
}

// Titled is a group of flags.
type Titled struct {
	Title string
	Flags *pflag.FlagSet
}

// FlagGroups returns the local flags of c in groups, sorted by title. Untitled flags come first.
func FlagGroups(c *cobra.Command) (all []Titled) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		title := strings.Join(f.Annotations[group], "")
		i := slices.IndexFunc(all, func(t Titled) bool { return t.Title == title })
		if i < 0 {
			i, all = len(all), append(all, Titled{title, pflag.NewFlagSet("", pflag.ContinueOnError)})
		}
		all[i].Flags.AddFlag(f)
	})
	slices.SortStableFunc(all, func(a, b Titled) int { return strings.Compare(a.Title, b.Title) })
	return all
}
