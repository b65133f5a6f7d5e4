// Package watcher runs the previous binary's code beside the daemon while an attempt is open. It monitors the
// daemon, restarts it when it dies, and calls WatcherPutBack to restore the old binary if the new one fails. Under a
// supervisor that kills the watcher with the daemon, heal.go makes the same decision at startup.
//
// The watcher is a separate process from a separate file. It opens no store and reads only synced files, so
// that faulty new code cannot affect it.
package watcher
