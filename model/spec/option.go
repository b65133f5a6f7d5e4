package spec

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/option"
)

// This file checks the values of run options, and prints them as flags.

// CheckOption refuses a value that is not of the option's type, or outside its limits. The error begins with the value.
func CheckOption(o option.Option, text string) error {
	switch o.Type {
	case option.Switch:
		return checkChoice(text, "true")
	case option.Waiver:
		return checkChoice(text, "none")
	case option.Choice:
		return checkChoice(text, o.Choices...)
	case option.Number:
		if n, err := strconv.ParseInt(text, 10, 64); err != nil || n < 0 {
			return fmt.Errorf("%.40q is not a whole number from 0", text)
		}
	case option.Duration:
		d, err := timetext.Duration(text)
		if err != nil {
			return fmt.Errorf("%.40q is not a duration: write it as 72h, 5m or 90s", text)
		}
		if d < o.Least || d > o.Most {
			return fmt.Errorf("%.40q is not a time from %s to %s", text, timetext.Span(o.Least), inDays(o.Most))
		}
	case option.Count:
		if why := manifest.WrongUnavailable(text); why != "" {
			return errors.New(why)
		}
	case option.Label:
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
func RespellOptions(values option.Values, spell func(string) string) option.Values {
	for name := range values {
		if option.Named(name).Type == option.Duration {
			values[name] = []string{spell(values.Text(name))}
		}
	}
	return values
}

// OptionFlags returns the sorted flags that give values, such as "--deadline 5m".
func OptionFlags(values option.Values) (flags []string) {
	for _, o := range option.Table {
		switch text := values.Text(o.Name); {
		case text == "":
		case o.Type == option.Switch, o.Type == option.Waiver:
			flags = append(flags, "--"+o.Flag)
		case o.Type == option.Text:
			flags = append(flags, "--"+o.Flag+" "+strconv.Quote(text))
		default:
			flags = append(flags, "--"+o.Flag+" "+strings.ReplaceAll(text, " ", ""))
		}
	}
	slices.Sort(flags)
	return flags
}
