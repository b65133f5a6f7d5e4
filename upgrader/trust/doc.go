// Package trust tracks the keys that this member accepts package signatures from. The cluster stores a chain
// of signed key lists. If the chain starts at a locally configured key, the member trusts the keys in its
// last list; otherwise it trusts the local keys. A staged package is verified again before it runs, because a
// key may have been revoked since staging.
package trust
