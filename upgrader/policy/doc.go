// Package policy holds the version rules: whether a member may go from one version to another and,
// if not, which version to install first. As in Docker Trusted Registry and Mirantis MSR, patches
// may be skipped, minor and major versions may not, and downgrades are refused. It is pure.
package policy
