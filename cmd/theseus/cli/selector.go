package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

// singleValue is a flag value that may be given only once.
type singleValue struct {
	text  *string
	check func(string) error
}

// SelectorVar defines a flag that selects hosts. To ignore one of two values could take the wrong hosts out.
func SelectorVar(f *pflag.FlagSet, text *string, name, usage string) {
	f.Var(&selectorValue{singleValue: singleValue{text, label.CheckSelector}, flags: f}, name, usage)
}

type selectorValue struct {
	singleValue
	flags *pflag.FlagSet
	after int // the number of arguments before the flag
}

func (v *selectorValue) Set(text string) error {
	v.after = v.flags.NArg()
	return v.singleValue.Set(text)
}

// CommaHint ends an error about arguments that follow a selector, as in --first n1 n2. For others it returns "".
func CommaHint(c *cobra.Command, args []string) (hint string) {
	c.Flags().Visit(func(f *pflag.Flag) {
		if v, is := f.Value.(*selectorValue); is && v.after < len(args) {
			hint = fmt.Sprintf(": join hosts and labels by commas, as in --%s %s,%s", f.Name, v, strings.Join(args[v.after:], ","))
		}
	})
	return hint
}

// LabelNameVar is like SelectorVar for the name of a label.
func LabelNameVar(f *pflag.FlagSet, text *string, name, usage string) {
	f.Var(&singleValue{text, label.CheckWord}, name, usage)
}

// TextVar defines a flag that refuses an empty value, and a second one.
func TextVar(f *pflag.FlagSet, text *string, name, usage string) {
	f.Var(&singleValue{text, func(text string) error {
		if text == "" {
			return errors.New("give it a value, or leave it out")
		}
		return nil
	}}, name, usage)
}

func (v *singleValue) Type() string { return "string" }

func (v *singleValue) String() string {
	if v.text == nil { // pflag calls String on a zero value
		return ""
	}
	return *v.text
}

func (v *singleValue) Set(text string) error {
	if *v.text != "" && *v.text != text {
		return errors.New("give this flag once; several hosts or labels that select hosts are joined by commas")
	}
	*v.text = text
	return v.check(text)
}

// ParseLabels reads arguments of the form NAME=VALUE.
func ParseLabels(texts []string) (model.Labels, error) {
	labels := model.Labels{}
	for _, text := range texts {
		name, value, err := label.Parse(text)
		if err != nil {
			return nil, err
		}
		if labels[name] != "" && labels[name] != value {
			return nil, fmt.Errorf("the label %s is given two values: leave one out", name)
		}
		labels[name] = value
	}
	return labels, nil
}
