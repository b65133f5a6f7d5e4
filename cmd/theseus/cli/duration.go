package cli

import (
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/internal/text/timetext"
)

// Duration adds a flag like pflag's Duration, which also takes days, as in 1d.
func Duration(f *pflag.FlagSet, name string, value time.Duration, usage string) *time.Duration {
	DurationVar(f, &value, name, value, usage)
	return &value
}

// DurationVar is like Duration, but stores the value in the caller's variable.
func DurationVar(f *pflag.FlagSet, into *time.Duration, name string, value time.Duration, usage string) {
	*into = value
	f.Var((*duration)(into), name, usage)
}

type duration time.Duration

func (d *duration) Type() string { return "duration" }

func (d *duration) String() string {
	if *d == 0 {
		return "0" // pflag omits a default of "0" from the help
	}
	return time.Duration(*d).String()
}

func (d *duration) Set(text string) error {
	parsed, err := timetext.Duration(text)
	if err != nil {
		return errors.New("expected a duration such as 30s, 10m, 1h30m or 6d")
	}
	*d = duration(parsed)
	return nil
}
