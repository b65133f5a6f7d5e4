// Package system patches and reboots the host that it runs on. It needs root, and knows nothing of
// services or the cluster.
package system
