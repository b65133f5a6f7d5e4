// Package trust tracks the keys that this member accepts package signatures from. These are the
// keys of the last list in the chain that starts at a locally configured key, or the local keys if
// there is no such list. A staged package is verified again before it runs, because a key may have
// been revoked since staging.
package trust
