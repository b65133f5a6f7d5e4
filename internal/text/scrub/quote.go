package scrub

import (
	"encoding/json"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// A failure's text is passed on, joined with others and shortened on its way from a host to a receipt or a
// notification. So the text itself marks the output that must not leave the cluster.

// Quote marks output that may hold rows of a database, or a secret that no mask knows. Operators see it.
func Quote(output string) string {
	return "«" + strings.NewReplacer("«", `"`, "»", `"`).Replace(output) + "»"
}

// quoted matches a Quote with the colon before it, also if one of its ends was cut off.
var quoted = lazyregexp.New(`(?:: )?«(?:[^«»]*»|.*)|[^«\n]*»`)

// WithoutQuotes removes each Quote from a text.
func WithoutQuotes(text string) string { return quoted.ReplaceAllString(text, "") }

// WithoutQuotesIn returns a copy of a document without the quotes in its strings. Call it before a summary splits them.
func WithoutQuotesIn[T any](document T) (clean T, err error) {
	raw, err := json.Marshal(document)
	if err != nil {
		return clean, err
	}
	err = json.Unmarshal(replaceStrings(raw, WithoutQuotes), &clean)
	return clean, err
}
