package legacy

import "github.com/theseusd/theseus/internal/text/lazyregexp"

// This file is for transcripts that were written below protocol level 13, whose lines have no model.LineRole.

// rewordings apply in order. A line that becomes empty is an internal step.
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

// ShownLine returns a transcript line, given without its time, for people. It returns "" for an internal step.
func ShownLine(text string) string {
	for _, r := range rewordings {
		text = r.stored.ReplaceAllString(text, r.shown)
	}
	text, _ = cutLogs(text)
	return text
}
