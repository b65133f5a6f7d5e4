//go:build !era

package fsm

// Level is the highest protocol level that this build reads and writes. Each release that adds commands or
// fields raises it. The cluster record holds the level that all members support.
const Level = 14

// nextOps returns the commands that only the next version knows.
func nextOps() map[Op]op { return nil }

func nextFeatures() []Feature { return nil }

func nextConversions() []Conversion { return nil }
