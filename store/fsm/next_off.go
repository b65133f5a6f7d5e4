//go:build !era

package fsm

// Level is the highest protocol level that this build reads and writes. It goes up with
// each release that adds commands or fields; the record of the cluster says which one
// every member has.
const Level = 8

// nextOps are the commands that only the next version knows.
func nextOps() map[Op]op { return nil }

func nextFeatures() []Feature { return nil }

func nextConversions() []Conversion { return nil }
