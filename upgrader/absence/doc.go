// Package absence tells operators and tools whether a member is safe to stop, for example to patch
// its host. It applies the checks that an upgrade makes before a restart. The answer is advice: it
// reserves nothing and stops nothing.
package absence
