// Package compat decides whether members may be upgraded to a package's version, given their
// platforms and the version rules. It is pure.
package compat
