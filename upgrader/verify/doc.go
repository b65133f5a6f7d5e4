// Package verify checks every member of a cluster at rest: its version and image, a write and a
// read through it, and its records. Operators run it after an upgrade or at any other time. It
// writes only the canary record.
package verify
