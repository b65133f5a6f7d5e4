package live

import "regexp"

// rewordings turn recorded transcript lines, whose text is fixed, into plainer ones. The
// dashboard has the same list in parts/transcript.js.
var rewordings = []struct {
	recorded *regexp.Regexp
	shown    string
}{
	{regexp.MustCompile(`: leaving, back within (\S+)$`), ": restarting (timeout $1)"},
	{regexp.MustCompile(`: its turn, attempt `), ": turn granted, attempt "},
	{regexp.MustCompile(`: wrote, was read through another member and kept the API`), ": canary passed: write, remote read, API compatibility"},
	{regexp.MustCompile(`: wrote, read that back and kept the API`), ": canary passed: write, read, API compatibility"},
}

func reworded(lines []string) (shown []string) {
	for _, line := range lines {
		for _, r := range rewordings {
			line = r.recorded.ReplaceAllString(line, r.shown)
		}
		shown = append(shown, line)
	}
	return shown
}
