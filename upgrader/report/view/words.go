package view

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// HeadlineLimit leaves room for "Error: " in a line of 100 columns.
const HeadlineLimit = 93

// few is the number of names in a sentence.
const few = 3

// headline returns the first of the sentences that fits, or else the beginning of the last.
func headline(sentences ...string) string {
	for _, text := range sentences {
		if len(text) <= HeadlineLimit {
			return text
		}
	}
	return natural.Fit(sentences[len(sentences)-1], HeadlineLimit)
}

// sentence ends a text with a full stop. It capitalises only an article or a pronoun, since a host's name must keep its case.
func sentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	switch word {
	case "":
		return ""
	case "the", "a", "an", "it", "its", "every", "all", "no", "nothing":
		first, size := utf8.DecodeRuneInString(text)
		text = string(unicode.ToUpper(first)) + text[size:]
	}
	return strings.TrimSuffix(text, ".") + "."
}

// sentences joins the texts that are not empty.
func sentences(texts ...string) string {
	var all []string
	for _, text := range texts {
		if text != "" {
			all = append(all, sentence(text))
		}
	}
	return strings.Join(all, " ")
}

// list joins a few names, as in "n1, n2 and n3", and counts the others.
func list(names []string) string {
	last := len(names) - 1
	if last < 1 || len(names) > few {
		return natural.List(names, few)
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// agree follows a list of names with the verb for one, or for several.
func agree(names []string, one, several string) string {
	if len(names) == 1 {
		return names[0] + " " + one
	}
	return list(names) + " " + several
}

// share returns "3 hosts" for all of them, or "2 of 3 hosts".
func share(part, whole int, noun string) string {
	if part == whole {
		return model.Counted(whole, noun)
	}
	return fmt.Sprintf("%d of %s", part, model.Counted(whole, noun))
}

// moment formats a stored time to the second.
func moment(stamp string) string {
	t := timetext.Stored(stamp)
	if t.IsZero() {
		return stamp
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}

// subject names a run at the beginning of a sentence.
func (r Run) subject() string {
	_, to := r.Versions()
	switch {
	case r.Hosts != nil && r.purpose() == model.PatchSearch:
		return "The search for a bad update"
	case r.Hosts != nil:
		return "The " + r.Hosts.Noun()
	case r.Restart:
		return "The restart of " + r.Service
	case r.Kind != "" && !strings.HasSuffix(r.Kind, "upgrade"): // a kind of a later release
		return "The " + r.Kind
	case to == "":
		return "The upgrade"
	}
	return "The upgrade of " + r.product() + " to " + to
}

// ofTheseus reports whether the run upgrades theseusd.
func (r Run) ofTheseus() bool {
	return r.Hosts == nil && (r.Service == "" || r.Service == "theseus")
}

func (r Run) product() string {
	if r.ofTheseus() {
		return "Theseus"
	}
	return r.Service
}

// Unit is the word for the rows of a run.
func (r Run) Unit() string {
	if r.ofTheseus() {
		return "member"
	}
	return "host"
}

// purpose returns why a schedule has started a run of hosts, or "".
func (r Run) purpose() model.PatchPurpose {
	if r.Hosts.Scheduled == nil {
		return ""
	}
	return r.Hosts.Scheduled.Purpose
}

// installs reports whether a run brings newer versions, unlike a restart, a reboot and an undo.
func (r Run) installs() bool {
	if r.Hosts != nil {
		return r.Hosts.Patch && !r.Hosts.Undo
	}
	return !r.Restart
}
