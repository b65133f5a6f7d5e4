package runview

// LineText is like Line for a transcript line without its time.
func LineText(text string) string { return shownText(text) }
