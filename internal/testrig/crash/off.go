//go:build !fault

package crash

// Enabled reports whether crash points are compiled into this build.
const Enabled = false

// Point runs effect.
func Point(_ string, effect func() error) error { return effect() }

// Arrived marks the "after" side of an effect that does not return, such as exec. The new binary calls it.
func Arrived(string) {}
