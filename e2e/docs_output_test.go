package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// masks replace the parts of a line that differ from run to run.
var masks = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`(\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(\.\d+)?Z?`), "TIME"},
	{regexp.MustCompile(`\b(sha256:)?[0-9a-f]{8,}\b`), "DIGEST"},
	{regexp.MustCompile(`\b(\d+(\.\d+)?(ms|s|m|h))+\b`), "DURATION"},
	{regexp.MustCompile(`\bn[1-6]\b`), "MEMBER"},           // the order of the turns depends on the leader
	{regexp.MustCompile(`\b3\.[45]\.\d[\w.+~-]*`), "ETCD"}, // its version depends on Debian's release
	{regexp.MustCompile(`(?m), the leader$`), ""},
	{regexp.MustCompile(`  ((kv|etcd), theseus|theseus, kv|kv|etcd|theseus|-)( |\n|$)`), "  LEADS "}, // a cell of a table
	{regexp.MustCompile(`\s+`), " "},
}

func masked(line string) string {
	for _, m := range masks {
		line = m.pattern.ReplaceAllString(line, m.with)
	}
	return strings.TrimSpace(line)
}

// missingLines returns the lines of a page's output that a command did not print. The command may print more
// lines, and in another order, because its progress depends on timing. On the page, "..." stands for any text,
// and a line that begins with four spaces continues the previous one.
func missingLines(shown, printed string) (missing []string) {
	if shown == "" {
		return nil
	}
	var unused []string
	for line := range strings.Lines(printed) {
		unused = append(unused, masked(line))
	}
	unused = append(unused, unfolded(printed)...)
	for line := range strings.Lines(strings.ReplaceAll(shown, "\n    ", " ")) {
		want := masked(line)
		if want == "" || want == "..." || strings.Contains(want, "handed leadership") { // an election can make a hand-over needless
			continue
		}
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$")
		if i := slices.IndexFunc(unused, pattern.MatchString); i >= 0 {
			unused = slices.Delete(unused, i, i+1)
		} else {
			missing = append(missing, strings.TrimSpace(line))
		}
	}
	return missing
}

// longestFold is the most lines of one folded text. Without a limit, the work for an indented JSON document would grow with the
// cube of its lines.
const longestFold = 10

// unfolded returns each line joined with one or more of the indented lines below it, since a long text is folded.
func unfolded(printed string) (all []string) {
	lines := strings.Split(printed, "\n")
	for first := range lines {
		end := min(first+longestFold, len(lines))
		for last := first + 1; last < end && strings.HasPrefix(lines[last], "  "); last++ {
			all = append(all, masked(strings.Join(lines[first:last+1], " ")))
		}
	}
	return all
}

// wantShown checks that a block has printed the output that its page shows.
func wantShown(t *testing.T, b block, printed string) {
	t.Helper()
	if missing := missingLines(b.output, printed); len(missing) > 0 {
		t.Errorf("%s:%d: the page shows lines that the commands did not print:\n%s\nThey printed:\n%s", b.page, b.line, strings.Join(missing, "\n"), printed)
	}
}

func TestDocs_MissingLines(t *testing.T) {
	const printed = "2026-01-02T03:04:05.678Z n3: done in 1.5s\nn1   runs sha256:0123456789ab\nfailed: kv 1.2.0 did not start\n"
	for shown, want := range map[string]int{
		"n2 runs sha256:ba9876543210\n...\n10:00:00 n1: done in 20ms\n": 0,
		"failed: kv 1.2.0\n    did not start\n":                         0,
		"failed: ... start\n":                                           0,
		"failed: kv 1.2.0\n":                                            1,
		"failed: kv 1.2.1 did not start\n":                              1,
		"10:00:00 n1: finished in 1s\n":                                 1,
		"10:00:00 n1: done in 1s\n10:00:00 n2: done in 1s\n":            1,
	} {
		if got := missingLines(shown, printed); len(got) != want {
			t.Errorf("of %q, the lines %q are missing; want %d", shown, got, want)
		}
	}
}

func TestDocs_LongIndentedOutput(t *testing.T) {
	const lines = 100
	document := "{\n" + strings.Repeat("  1,\n", lines)
	if joined := len(unfolded(document)); joined > lines*longestFold {
		t.Errorf("%d lines were joined in %d ways", lines, joined)
	}
}

// A page keeps the date on which it was written, and its commands run on other days.
func TestDocs_DatesAreMasked(t *testing.T) {
	for shown, printed := range map[string]string{
		"2026-01-02T03:04:05Z n1: done": "2027-11-30T23:59:59.123Z n1: done",
		"Until 2026-01-02 03:04:05 UTC": "Until 2027-11-30 23:59:59 UTC",
	} {
		if missing := missingLines(shown, printed); len(missing) > 0 {
			t.Errorf("%q does not match %q", shown, printed)
		}
	}
}
