package runview

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// rewordings apply to a stored transcript line, which keeps its bytes. A line that becomes empty is an internal step.
var rewordings = []struct {
	stored *lazyregexp.Regexp
	shown  string
}{
	{lazyregexp.New(`^(\S+: (claimed|turn granted, attempt 1|verified)|rolling|verifying)$`), ""},
	{lazyregexp.New(`^(\S+): turn granted, (attempt \d+)$`), "$1: $2"},
	{lazyregexp.New(`, commands replayed: \d+`), ""},
	{lazyregexp.New(`1 member attested its own copy`), "1 member has checked its copy"},
	{lazyregexp.New(`members attested their own copies`), "members have checked their copies"},
	{lazyregexp.New(`they need an earlier proof, or wait as untried`), "they may have to wait"},
	{lazyregexp.New(`^rolling: `), ""},
	{lazyregexp.New(`, requireApproval true`), ", with an approval"},
	{lazyregexp.New(` \(list [0-9a-f]+\)$`), ""},
	{lazyregexp.New(`(could not be (?:checked|probed)): context canceled$`), "$1: it has stopped answering"},
	// The summary has the result and the causes.
	{lazyregexp.New(`^(finished|failed|\S+: (?:failed|reverted)): .*`), "$1"},
	{lazyregexp.New(`^(\S+: failed on \S+): .*`), "$1"},
	{lazyregexp.New(`^(\S+: (?:undoes \d+ packages?|installs \d+ updates? again)), because .*`), "$1"},
	{lazyregexp.New(`^(rolling back to [^:]*): .*`), "$1"},
	{lazyregexp.New(`^(rolled back to .*?); cause: .*`), "$1"},
}

// Line returns a transcript line for people, or "" if it is only about an internal step.
func Line(line string) string {
	stamp, text, timed := strings.Cut(line, " ")
	if !timed || strings.HasSuffix(stamp, ":") {
		return shownText(line)
	}
	if text = shownText(text); text == "" {
		return ""
	}
	return stamp + " " + text
}

func shownText(text string) string {
	for _, r := range rewordings {
		text = r.stored.ReplaceAllString(text, r.shown)
	}
	text, _ = cutLogs(text)
	return text
}
