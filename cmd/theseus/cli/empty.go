package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// A pipeline expands a missing secret or setting to an empty variable. Most empty variables count as unset. This file
// refuses those that would let a command act as another user, on another cluster, or on more than was meant.

// refuseEmpty returns a usage error if one of the variables is set. The caller has found that none has a value.
// otherwise says what the command would do without them.
func (a *App) refuseEmpty(otherwise string, variables ...string) error {
	if a.lookUp == nil {
		return nil
	}
	for _, name := range variables {
		if _, isSet := a.lookUp(name); isSet {
			err := fmt.Errorf("%s is set but empty: give it a value, or unset it to %s", name, otherwise)
			return &usageError{"theseus", err}
		}
	}
	return nil
}

// refuseEmptySelection checks the variables of the flags that narrow a command to some hosts or updates.
func (a *App) refuseEmptySelection(c *cobra.Command) error {
	for _, name := range []string{"on", "only"} {
		f := c.Flags().Lookup(name)
		if f == nil || f.Changed {
			continue
		}
		if err := a.refuseEmpty("select all", Variable(c, f)); err != nil {
			return err
		}
	}
	return nil
}
