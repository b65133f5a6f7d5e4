// Package optiontext checks the values of run options, and prints them as flags.
package optiontext

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/estate/label"
	"github.com/theseusd/theseus/internal/runoption"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// CheckOption refuses a value that is not of the option's type, or outside its limits. The error begins with the value.
func CheckOption(o runoption.Option, text string) error {
	switch o.Type {
	case runoption.Switch:
		return checkChoice(text, "true")
	case runoption.Waiver:
		return checkChoice(text, "none")
	case runoption.Choice:
		return checkChoice(text, o.Choices...)
	case runoption.Number:
		if n, err := strconv.ParseInt(text, 10, 64); err != nil || n < 0 {
			return fmt.Errorf("%.40q is not a whole number from 0", text)
		}
	case runoption.Duration:
		d, err := timetext.Duration(text)
		if err != nil {
			return fmt.Errorf("%.40q is not a duration: write it as 72h, 5m or 90s", text)
		}
		if d < o.Least || d > o.Most {
			return fmt.Errorf("%.40q is not a time from %s to %s", text, timetext.Span(o.Least), inDays(o.Most))
		}
	case runoption.Count:
		if why := manifest.WrongUnavailable(text); why != "" {
			return errors.New(why)
		}
	case runoption.Label:
		if err := label.CheckWord(text); err != nil {
			return fmt.Errorf("%.40q is not the name of one label, such as role: %w", text, err)
		}
	}
	return nil
}

func inDays(d time.Duration) string {
	if d%(24*time.Hour) != 0 {
		return timetext.Span(d)
	}
	return model.Counted(int(d.Hours()/24), "day")
}

func checkChoice(text string, choices ...string) error {
	if !slices.Contains(choices, text) {
		return fmt.Errorf("%.40q is not valid: write %s, or leave the option out", text, strings.Join(choices, " or "))
	}
	return nil
}

// RespellOptions rewrites each duration in values, and returns values.
func RespellOptions(values runoption.Values, spell func(string) string) runoption.Values {
	for name := range values {
		if runoption.Named(name).Type == runoption.Duration {
			values[name] = []string{spell(values.Text(name))}
		}
	}
	return values
}

// OptionFlags returns the sorted flags that give values, such as "--deadline 5m".
func OptionFlags(values runoption.Values) (flags []string) {
	for _, o := range runoption.Table {
		switch text := values.Text(o.Name); {
		case text == "":
		case o.Type == runoption.Switch, o.Type == runoption.Waiver:
			flags = append(flags, "--"+o.Flag)
		case o.Type == runoption.Text:
			flags = append(flags, "--"+o.Flag+" "+strconv.Quote(text))
		default:
			flags = append(flags, "--"+o.Flag+" "+strings.ReplaceAll(text, " ", ""))
		}
	}
	slices.Sort(flags)
	return flags
}
