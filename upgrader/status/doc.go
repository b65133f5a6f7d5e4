// Package status answers queries about the upgrade and the cluster: the tracking profile, issues,
// migration progress, usable features, and the plan to another version. Any member answers from its
// own records, without waiting for another. Package report does the formatting.
package status
