package scrub

import (
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

const (
	// label matches the suffix of a name that indicates a secret.
	label = `(?:pass(?:word|wd|phrase)?|pwd|[_-]pw|secrets?|token|credentials?|authorization|auth|cookie|payload|(?:api|access|private|secret)key|[_-]key)`
	// value matches a quoted or bare word.
	value = `(?:\\"[^"]*"|"(?:[^"\\]|\\.)*"?|'[^']*'?|[^\s"']\S*)`
)

// The expressions are compiled on first use, which keeps them out of the daemon's startup.
var secretName = lazyregexp.New(`(?i)` + label + `$`)

var systemPath = lazyregexp.New(`^/(?:etc|home|mnt|opt|run|srv|tmp|usr|var)/`)

var unitInstance = lazyregexp.New(`^@[\w.-]*\.service(?:[^\w.:]|$)`)

// rule replaces the matches of an expression.
type rule struct {
	*regexp.Regexp
	replace func(groups []string) string
}

var rules = sync.OnceValue(func() []rule {
	keepFirst := func(groups []string) string { return groups[1] + Mask }
	mask := func([]string) string { return Mask }
	r := regexp.MustCompile
	return []rule{
		// Output is often truncated, so either end of a key may be missing.
		{r(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*-----|$)`), mask},
		{r(`(?:[A-Za-z0-9+/=]+(?:\s+|\\n))+-----END [A-Z ]*PRIVATE KEY-----`), mask},
		{r(`\$(?:argon2\w*|2[aby]|scrypt|[156y])\$\S+|SCRAM-SHA-256\$\S+|whsec_\S+|\bRW[\w+/]{100,}=*`), mask},
		{r(`([A-Za-z][A-Za-z0-9+.-]*://)([^\s"]*@)?([^\s"/?#]*)([^\s"]*)`), maskURL},
		{r(`(?i)[a-z]+%3A%2F%2F\S+`), mask},
		{r(`(?i)(authorization\\?["']?\s*[=:]\s*(?:bearer|basic|token)\s+)\S+`), keepFirst},
		{r(`(?i)(\b(?:bearer|basic)\s+)[\w+/=.~-]{8,}`), keepFirst},
		{r(`(?i)(` + label + `\\?["']?\s*[=:]\s*)` + value), keepFirst},
		{r(`(?i)((?:^|\s)(?:--?[\w-]*` + label + `|requirepass|masterauth)\s+)` + value), keepFirst},
		{r(`((?i:password)\s+)'[^']*'`), keepFirst},                                          // SQL
		{r(`(redis-cli\s(?:.*?\s)?-a\s+)` + value), keepFirst},                               // the password option of redis-cli
		{r(`((?:(?:^|\s)-u\s*|(?i:user|username|login)[=\s]+)["']?[^\s:]+:)\S+`), keepFirst}, // name:password
		{r(`((?:^|[\s="'(,;])[\w.%+-]+:)((?:[^/\s]|/[^/\s])\S*)(@\S+)`), maskLogin},
		{r(`(^|[^\w-])[A-Z2-7]{26}\b`), keepFirst}, // rand.Text: join tokens and generated passwords
		{r(`[\w+/-]{40,}={0,2}`), maskRandom},
	}
})

func maskPatterns(text string) string {
	if len(text) < len("pwd=x") {
		return text
	}
	for _, r := range rules() {
		text = r.ReplaceAllStringFunc(text, func(match string) string {
			if groups := r.FindStringSubmatch(match); groups != nil {
				return r.replace(groups)
			}
			return Mask
		})
	}
	return text
}

// maskURL keeps the scheme, the host, and a path of the API. Other paths may hold a webhook's key.
func maskURL(groups []string) string {
	scheme, login, host, rest := groups[1], groups[2], groups[3], groups[4]
	if login != "" {
		login = Mask + "@"
	}
	trimmed := strings.TrimRight(rest, ".,:;)'")
	path, _, query := strings.Cut(trimmed, "?")
	switch {
	case path != "" && path != "/" && !strings.HasPrefix(path, "/api/v3/"):
		path = "/" + Mask
	case query:
		path += "?" + Mask
	}
	return scheme + login + host + path + rest[len(trimmed):]
}

// maskLogin masks the password of user:password@host. An image, an address and a unit can have the same form.
func maskLogin(groups []string) string {
	isImage := strings.HasPrefix(groups[3], "@sha256:")
	if isImage || strings.HasSuffix(groups[1], "mailto:") || unitInstance.MatchString(groups[3]) {
		return groups[0]
	}
	return groups[1] + Mask + groups[3]
}

// maskRandom masks a long word if its letters change case as often as they do in base64. Digests and paths
// change case less often, and are kept.
func maskRandom(groups []string) string {
	changes, wasUpper := 0, false
	for _, c := range groups[0] {
		if unicode.IsLetter(c) && unicode.IsUpper(c) != wasUpper {
			changes, wasUpper = changes+1, !wasUpper
		}
	}
	if changes*8 < len(groups[0]) || systemPath.MatchString(groups[0]) {
		return groups[0]
	}
	return Mask
}
