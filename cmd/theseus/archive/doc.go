// Package archive implements `theseus package` and `theseus catalog`, and opens the FILE argument
// of other commands: a path, stdin, a URL or a catalog item. It does not contact the cluster.
package archive
