//go:build era

package authz

import "github.com/theseusd/theseus/store/fsm"

// nextRules returns the rules for commands that only the next version knows.
func nextRules() map[fsm.Op]rule { return map[fsm.Op]rule{fsm.OpEraMark: onlyBy(leader())} }
