// Package admission decides whether a package may be staged. It checks the package itself, the
// members' versions, platforms and host resources, and the previous upgrade.
package admission
