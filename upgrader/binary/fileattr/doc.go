// Package fileattr copies a binary's owner, mode, capabilities, ACL and extended attributes to
// another file, in an order in which the kernel preserves them all.
package fileattr
