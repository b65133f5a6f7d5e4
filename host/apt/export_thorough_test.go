//go:build thorough

package apt

var Binaries, BySource, ReadSource = binaries, bySource, readSource

func (b binary) Build() (name, version string) { return b.name, b.version }
