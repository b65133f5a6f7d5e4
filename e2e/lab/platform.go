package lab

import "runtime"

// Platform returns the current platform, such as linux/amd64.
func Platform() string { return runtime.GOOS + "/" + runtime.GOARCH }
