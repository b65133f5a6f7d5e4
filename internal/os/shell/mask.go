package shell

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	fileKey     = lazyregexp.New(`(?i)(FILE|PATH|DIR)$`)
	switchValue = lazyregexp.New(`(?i)^(|0|1|true|false|yes|no|on|off)$`)
	secretKey   = lazyregexp.New(`(?i)PASS|SECRET|TOKEN|KEY|AUTH|CREDENTIAL|PRIVATE|PWD|(^|_)PW$`)
	// embedded finds passwords within a value: in a URL, in a connection string, and after a user's name.
	embedded = []*lazyregexp.Regexp{
		lazyregexp.New(`://[^/:@\s]*:([^@\s]+)@`),
		lazyregexp.New(`(?i)(?:password|passwd|pwd|secret|token)\s*=\s*(?:'([^']+)'|"([^"]+)"|([^\s;&]+))`),
		lazyregexp.New(`(?is)^\w*(?:USER|USERNAME|LOGIN)=[^:]*:(.+)`),
	}
)

// Secrets returns the values of keys that look secret and the passwords within values, longest first.
func (e Env) Secrets() (all []string) {
	for _, pair := range e {
		key, value, _ := strings.Cut(pair, "=")
		if secretKey.MatchString(key) && !switchValue.MatchString(value) && !isPath(key, value) {
			all = append(all, value)
		}
		for _, form := range embedded {
			for _, match := range form.FindAllStringSubmatch(pair, -1) {
				all = append(all, strings.Join(match[1:], "")) // one group matches
			}
		}
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	return all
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
