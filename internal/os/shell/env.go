package shell

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/internal/text/textfile"
)

// Env is a list of KEY=value. If a key occurs twice, the later value wins.
type Env []string

// Get returns the value of a key, or "".
func (e Env) Get(key string) (value string) {
	for _, pair := range e {
		if v, found := strings.CutPrefix(pair, key+"="); found {
			value = v
		}
	}
	return value
}

var validKey = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

// ErrByteOrderMark is the error for a variable that an editor shows, and that systemd drops without a word.
var ErrByteOrderMark = errors.New("a byte-order mark makes systemd drop this variable")

const byteOrderMark = "\ufeff"

// ReadUnitEnv reads a file as systemd reads an EnvironmentFile. A missing file is empty. Errors quote
// no value. With ErrByteOrderMark it also returns the variables, so that their secrets can be masked.
func ReadUnitEnv(path string) (Env, error) {
	env, _, err := readEnv(path, func(raw []byte) string { return string(raw) })
	return env, err
}

// ReadEnv is like ReadUnitEnv for Theseus's own env file of a service. systemd does not read that, so it may be in any
// form that an editor saves.
func ReadEnv(path string) (Env, error) {
	env, _, err := readEnv(path, cleanText)
	return env, err
}

// cleanText also drops the marks of files that were joined.
func cleanText(raw []byte) string {
	return strings.ReplaceAll(string(textfile.Normalize(raw)), "\n"+byteOrderMark, "\n")
}

// EnvWarnings warns about lines of an env file that are probably not parsed as intended, and about secrets in
// it that other users can read. It returns no warnings for a file that cannot be read.
func EnvWarnings(path string) (warnings []string) {
	env, doubts, _ := readEnv(path, cleanText)
	for _, doubt := range doubts[:min(len(doubts), 5)] {
		warnings = append(warnings, path+", "+doubt)
	}
	if info, err := os.Stat(path); err == nil && info.Mode()&0o004 != 0 && len(env.Secrets()) > 0 {
		warnings = append(warnings, fmt.Sprintf("every user can read the secrets in %s: run `chmod o= %s`, "+
			"and if the root helper is not used, make the user that runs theseusd the file's owner",
			path, shellword.Quote(path)))
	}
	return warnings
}

func readEnv(path string, text func([]byte) string) (env Env, doubts []string, err error) {
	raw, err := textfile.ReadVerbatim(path, 1<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the env file: %w", err)
	}
	if env, doubts, err = parseEnv(text(raw)); err != nil {
		return env, nil, fmt.Errorf("%s, %w", path, err)
	}
	return env, doubts, nil
}

const lineEnds = "\n\r"

// parseEnv parses an env file. It skips the lines that systemd skips, and fails where systemd does: on a NUL,
// and on a value that is not UTF-8.
func parseEnv(text string) (env Env, doubts []string, err error) {
	if at := strings.IndexByte(text, 0); at >= 0 {
		return nil, nil, fmt.Errorf("%s: it is UTF-16 or binary data, which systemd cannot read: "+
			"save lines of KEY=value as UTF-8", textfile.Position([]byte(text), at))
	}
	var marked error // for a variable with a byte-order mark
	line, counted := 1, 0
	for rest := text; ; {
		if rest = strings.TrimLeft(rest, " \t"+lineEnds); rest == "" {
			return env, doubts, marked
		}
		at := len(text) - len(rest)
		line, counted = line+strings.Count(text[counted:at], "\n"), at
		doubt := func(what string) { doubts = append(doubts, fmt.Sprintf("line %d: %s", line, what)) }
		end := strings.IndexAny(rest, lineEnds)
		if end < 0 {
			end = len(rest)
		}
		key, _, assigns := strings.Cut(rest[:end], "=")
		if comment := rest[0] == '#' || rest[0] == ';'; comment || !assigns {
			if !comment {
				doubt("this line is skipped: write KEY=value, or begin a comment with #")
			} else if rest[end-1] == '\\' {
				doubt(`the comment ends here, but systemd before version 254 continues it on the next line: remove the \ at its end`)
			}
			rest = rest[end:]
			continue
		}
		value, after, closed := readValue(rest[len(key)+1:])
		if rest = after; !closed {
			doubt("the value lacks its closing quote, so it extends to the end of the file")
		}
		key = strings.TrimRight(key, " \t")
		name, hasMark := strings.CutPrefix(key, byteOrderMark)
		switch {
		case hasMark && validKey.MatchString(strings.TrimLeft(name, " \t")):
			marked = fmt.Errorf("line %d: %w: save the file as UTF-8 without that mark", line, ErrByteOrderMark)
			env = append(env, key+"="+value) // with the mark, as no program finds it
		case !validKey.MatchString(key):
			doubt("this line is skipped: write KEY=value, with nothing (such as export) before the key")
		case !utf8.ValidString(value):
			return nil, nil, fmt.Errorf("line %d: the value of %s is not UTF-8 (Windows-1252, perhaps): save the file as UTF-8", line, key)
		default:
			env = append(env, key+"="+value)
		}
	}
}

// readValue reads quoted parts, then an unquoted one to the end of the line, in which quotes are
// ordinary characters.
func readValue(text string) (value, rest string, closed bool) {
	var b []byte
	for text = strings.TrimLeft(text, " \t"); text != "" && (text[0] == '"' || text[0] == '\''); {
		quote, i := text[0], 1
		for ; i < len(text) && text[i] != quote; i++ {
			if quote == '"' && text[i] == '\\' && (i+1 == len(text) || strings.IndexByte("\"\\`$\n", text[i+1]) >= 0) {
				if i++; i == len(text) || text[i] == '\n' {
					continue
				}
			}
			b = append(b, text[i])
		}
		if i >= len(text) {
			return string(b), "", false
		}
		text = strings.TrimLeft(text[i+1:], " \t")
	}
	end, i := len(b), 0 // end is the length without trailing blanks
	for ; i < len(text) && text[i] != '\n' && text[i] != '\r'; i++ {
		escaped := text[i] == '\\'
		if escaped {
			if i, end = i+1, len(b); i == len(text) || text[i] == '\n' || text[i] == '\r' {
				continue
			}
		}
		if b = append(b, text[i]); escaped || text[i] != ' ' && text[i] != '\t' {
			end = len(b)
		}
	}
	return string(b[:end]), text[min(i, len(text)):], true
}
