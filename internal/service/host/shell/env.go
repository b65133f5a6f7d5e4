package shell

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/textfile"
)

// Env is a list of KEY=value. Of two with one key, the later counts.
type Env []string

var (
	validKey  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	secretKey = regexp.MustCompile(`(?i)PASS|SECRET|TOKEN|KEY|AUTH|CREDENTIAL|PRIVATE|PWD|(^|_)PW$`)
	// embedded finds passwords within a value: in a URL, in a connection string, and after a user's name.
	embedded = []*regexp.Regexp{
		regexp.MustCompile(`://[^/:@\s]*:([^@\s]+)@`),
		regexp.MustCompile(`(?i)(?:password|passwd|pwd|secret|token)\s*=\s*(?:'([^']+)'|"([^"]+)"|([^\s;&]+))`),
		regexp.MustCompile(`(?is)^\w*(?:USER|USERNAME|LOGIN)=[^:]*:(.+)`),
	}
)

// ReadEnv reads a file as systemd reads an EnvironmentFile. A missing file is empty. Errors quote
// nothing of the file.
func ReadEnv(path string) (Env, error) {
	raw, err := textfile.ReadFile(path, 1<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the env file: %w", err)
	}
	var env Env
	text := string(raw)
	for rest := strings.TrimSpace(text); rest != ""; rest = strings.TrimLeft(rest, " \t\n") {
		if rest[0] == '#' || rest[0] == ';' {
			_, rest, _ = strings.Cut(rest, "\n")
			continue
		}
		line := func() int { return 1 + strings.Count(strings.TrimSuffix(strings.TrimRight(text, " \t\n"), rest), "\n") }
		key, after, found := strings.Cut(rest, "=")
		if key = strings.TrimRight(key, " \t"); !found || !validKey.MatchString(key) {
			return nil, fmt.Errorf("%s, line %d: write KEY=value, with nothing (such as export) before the key", path, line())
		}
		value, after, closed := readValue(after)
		if !closed {
			return nil, fmt.Errorf("%s, line %d: the value of %s lacks its closing quote", path, line(), key)
		}
		env, rest = append(env, key+"="+value), after
	}
	return env, nil
}

// readValue reads quoted parts, then an unquoted one to the end of the line, in which quotes are
// ordinary characters.
func readValue(text string) (value, rest string, closed bool) {
	var b []byte
	for text = strings.TrimLeft(text, " \t"); text != "" && (text[0] == '"' || text[0] == '\''); {
		quote, i := text[0], 1
		for ; i < len(text) && text[i] != quote; i++ {
			if quote == '"' && text[i] == '\\' && i+1 < len(text) && strings.IndexByte("\"\\`$\n", text[i+1]) >= 0 {
				if i++; text[i] == '\n' {
					continue
				}
			}
			b = append(b, text[i])
		}
		if i == len(text) {
			return "", "", false
		}
		text = strings.TrimLeft(text[i+1:], " \t")
	}
	end, i := len(b), 0 // end is the length without trailing blanks
	for ; i < len(text) && text[i] != '\n'; i++ {
		escaped := text[i] == '\\' && i+1 < len(text)
		if escaped {
			if i++; text[i] == '\n' {
				continue
			}
		}
		if b = append(b, text[i]); escaped || text[i] != ' ' && text[i] != '\t' {
			end = len(b)
		}
	}
	return string(b[:end]), text[i:], true
}

// Secrets returns the values of keys that look secret and the passwords within values, longest first.
func (e Env) Secrets() (all []string) {
	for _, pair := range e {
		key, value, _ := strings.Cut(pair, "=")
		if value != "" && secretKey.MatchString(key) {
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

// Mask replaces the secrets of e in text.
func (e Env) Mask(text string) string {
	for _, secret := range e.Secrets() {
		text = strings.ReplaceAll(text, secret, "***")
	}
	return text
}

// maskEnd also drops what may be the rest of a secret at which the output was cut.
func (e Env) maskEnd(o output) string {
	text := e.Mask(o.text)
	if secrets := e.Secrets(); o.cut && len(secrets) > 0 {
		return text[min(len(secrets[0]), len(text)):]
	}
	return text
}
