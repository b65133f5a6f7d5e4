package shell

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	fileKey   = lazyregexp.New(`(?i)(FILE|PATH|DIR)$`)
	secretKey = lazyregexp.New(`(?i)PASS|SECRET|TOKEN|KEY|AUTH|CREDENTIAL|PRIVATE|PWD|(^|_)PW$`)
	// noSecret matches a switch, and the words for a missing value. Masking them would garble every log.
	noSecret = lazyregexp.New(`(?i)^\s*\(?(|0|1|true|false|yes|no|on|off|enabled|disabled|` +
		`null|nil|none|undefined|empty)\)?\s*$`)
	// quantity matches a setting whose key only mentions a secret, such as TOKEN_TTL=60.
	quantity = lazyregexp.New(`(?i)^\w+_(TTL|TIMEOUT|LIFETIME|LENGTH|SIZE|PORT|SECONDS|MINUTES|HOURS|DAYS)=\d+[smhd]?$`)
	// embedded finds passwords within a value: in a URL, in user:password@, in a connection string, and
	// after a user's name.
	embedded = []*lazyregexp.Regexp{
		lazyregexp.New(`://[^/:@\s]*:([^@\s]+)@`),
		lazyregexp.New(`://[^/:@\s]*:([^\s,]+)@`), // a password may have an @ of its own
		lazyregexp.New(`[=\s"',;(][\w.%+-]+:((?:[^/\s]|/[^/\s])\S*)@`),
		lazyregexp.New(`(?i)(?:password|passwd|pwd|secret|token)\s*=\s*(?:'([^']+)'|"([^"]+)"|([^\s;&]+))`),
		lazyregexp.New(`(?is)^\w*(?:USER|USERNAME|LOGIN)=[^:]*:(.+)`),
	}
)

// Secrets returns the values of keys that look secret and the passwords within values, longest first.
func (e Env) Secrets() (all []string) {
	for _, pair := range e {
		key, value, _ := strings.Cut(pair, "=")
		if secretKey.MatchString(key) && !quantity.MatchString(pair) && !isPath(key, value) {
			all = append(all, value)
		}
		for _, form := range embedded {
			for _, match := range form.FindAllStringSubmatch(pair, -1) {
				password := strings.Join(match[1:], "")           // one group matches
				if !strings.Contains(pair, password+"@sha256:") { // that is an image's tag
					all = append(all, password)
				}
			}
		}
	}
	all = slices.DeleteFunc(all, noSecret.MatchString)
	for _, secret := range all {
		all = append(all, spellings(secret)...)
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	return slices.Compact(all)
}

// spellings returns a secret as it is within a URL, outside a URL, and in the trace of `set -x`.
func spellings(secret string) []string {
	all := []string{url.QueryEscape(secret), strings.ReplaceAll(secret, "'", `'\''`)}
	if plain, err := url.PathUnescape(secret); err == nil {
		all = append(all, plain)
	}
	return all
}

// shortestLine is the length below which a line of a longer secret file is taken for its syntax.
const shortestLine = 8

// SecretsOfFile returns variables whose Secrets are those of a file, such as a credential: its lines, and the values
// of its lines of KEY=value or KEY: value.
func SecretsOfFile(content []byte) (e Env) {
	lines := strings.Split(strings.TrimSpace(string(content)), "\n")
	for _, line := range lines {
		line = strings.TrimSpace(line)
		if len(lines) == 1 || len(line) >= shortestLine {
			e = append(e, "SECRET="+line)
		}
		if fields := strings.Split(line, ":"); len(fields) == 5 { // a line of .pgpass
			e = append(e, "SECRET="+fields[4])
		}
		if at := strings.IndexAny(line, "=:"); at > 0 {
			e = append(e, strings.TrimSpace(line[:at])+"="+strings.Trim(line[at+1:], ` "',{[=`))
		}
	}
	return e
}

// Withheld returns the text that replaces a command's output if its secrets are unknown.
func Withheld(cause error) string {
	return fmt.Sprintf("(its output is not shown, because the unit's secrets are unknown: %v)", cause)
}

// isPath reports whether a value names a file, as that of ETCDCTL_KEY does. A password may also begin with a
// slash, so either the key's name must indicate a file, or the value's first directory must exist. The file
// itself need not be accessible.
func isPath(key, value string) bool {
	below, absolute := strings.CutPrefix(value, "/")
	if !absolute {
		return false
	}
	first, _, _ := strings.Cut(below, "/")
	_, err := os.Lstat("/" + first)
	return fileKey.MatchString(key) || first != "" && err == nil
}

// Mask replaces the secrets of e in text.
func (e Env) Mask(text string) string {
	for _, secret := range e.Secrets() {
		text = strings.ReplaceAll(text, secret, "***")
	}
	return text
}

// maskEnd masks the secrets in the end of a command's output. If the output was truncated, it also drops the
// first bytes, which may be the remainder of a secret.
func (e Env) maskEnd(o output) string {
	text := e.Mask(o.text)
	if secrets := e.Secrets(); o.cut && len(secrets) > 0 {
		return text[min(len(secrets[0]), len(text)):]
	}
	return text
}
