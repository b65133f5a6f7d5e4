// Package backup backs up the cluster's records, keeps each backup on two members where possible,
// and restores a backup into a new cluster. Keeper is the entry point. The file format is in
// store/export.
package backup
