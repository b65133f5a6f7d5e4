package policy

import "github.com/theseusd/theseus/internal/text/window"

// Window is the times at which members may go out of service.
//
// Deprecated: Theseus no longer uses this name.
type Window = window.Window

// ParseWindow reads windows in their stored form.
//
// Deprecated: Theseus no longer uses this name.
func ParseWindow(text string) (Window, error) { return window.Parse(text) }
