// Package scrub masks secrets in free text: the values that the caller knows, and anything that has the
// format or the label of a secret. It errs on the side of masking too much.
package scrub

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Mask replaces a secret.
const Mask = "***"

// minSecretLen is the length below which a known value is not searched for. Masking every "true" or "1" would
// ruin the text, and reveal the value.
const minSecretLen = 6

// Scrubber masks secrets. It is safe for concurrent use.
type Scrubber struct{ known *strings.Replacer }

// New returns a scrubber that also masks the known values: as they are, quoted, URL-encoded, in hex
// and in base64.
func New(known []string) *Scrubber {
	var all []string
	for _, secret := range known {
		all = append(all, encodings(secret)...)
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // the longest match wins
	var pairs []string
	for _, text := range all {
		pairs = append(pairs, text, Mask)
	}
	return &Scrubber{strings.NewReplacer(pairs...)}
}

func encodings(secret string) []string {
	if len(secret) < minSecretLen {
		return nil
	}
	quoted := strconv.Quote(secret)
	all := []string{secret, quoted[1 : len(quoted)-1], strings.Join(strings.Fields(secret), " "),
		url.QueryEscape(secret), url.PathEscape(secret), hex.EncodeToString([]byte(secret))}
	for skip := range 3 { // within a longer text, the secret may begin anywhere in a group of three bytes
		groups := []byte(secret[skip:])
		all = append(all, base64.StdEncoding.EncodeToString(groups))
		groups = groups[:len(groups)/3*3]
		all = append(all, base64.StdEncoding.EncodeToString(groups), base64.URLEncoding.EncodeToString(groups))
	}
	return slices.DeleteFunc(all, func(s string) bool { return len(s) < minSecretLen })
}

// OfHeader returns the values in lines of HTTP headers, also without a scheme such as Bearer.
func OfHeader(text string) (secrets []string) {
	for line := range strings.Lines(text) {
		_, value, _ := strings.Cut(line, ":")
		if words := strings.Fields(value); len(words) > 0 {
			secrets = append(secrets, strings.TrimSpace(value), words[len(words)-1])
		}
	}
	return secrets
}

// OfURL returns the parts of a URL that may be secret: the login, and long path segments and query
// values.
func OfURL(text string) (secrets []string) {
	if !strings.Contains(text, "://") {
		text = "http://" + text // proxy settings may omit the scheme
	}
	u, err := url.Parse(text)
	if err != nil {
		return []string{text}
	}
	parts := strings.Split(u.Path, "/")
	if password, has := u.User.Password(); has {
		secrets = append(secrets, password)
		parts = append(parts, u.User.Username())
	} else {
		secrets = append(secrets, u.User.Username())
	}
	for _, values := range u.Query() {
		parts = append(parts, values...)
	}
	const longestWord = 11 // shorter parts are mostly words, such as "services"
	return append(secrets, slices.DeleteFunc(parts, func(s string) bool { return len(s) <= longestWord })...)
}

// Known masks only the known values in text.
func (s *Scrubber) Known(text string) string { return s.known.Replace(text) }

// Text masks the secrets in text.
func (s *Scrubber) Text(text string) string { return maskPatterns(s.Known(text)) }

// Output masks secrets in a program's output by pattern only. Call it before truncating the output, which may
// cut off a label.
func Output(text string) string { return maskPatterns(text) }

// Field masks the value of a named field.
func (s *Scrubber) Field(name, value string) string {
	if value != "" && secretName.MatchString(name) {
		return Mask
	}
	return s.Text(value)
}

var jsonString = lazyregexp.New(`"(?:[^"\\]|\\.)*"`)

// JSON masks the secrets in every string of a valid JSON document.
func (s *Scrubber) JSON(document []byte) []byte { return replaceStrings(document, s.Text) }

func replaceStrings(document []byte, replace func(string) string) []byte {
	return jsonString.ReplaceAllFunc(document, func(literal []byte) []byte {
		var text string
		if json.Unmarshal(literal, &text) != nil {
			return []byte(`"` + Mask + `"`)
		}
		masked := replace(text)
		if masked == text {
			return literal
		}
		literal, _ = json.Marshal(masked) // a string always encodes
		return literal
	})
}
