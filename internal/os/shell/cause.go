package shell

import "github.com/theseusd/theseus/internal/text/lazyregexp"

var cause = lazyregexp.New(`^\S*(Error|Exception): |^panic: |\[ERROR\]|symbol lookup error|error while loading shared|(?i)\bfatal\b`)

// NamesCause reports whether a line of output says why a program has died. Examples are the last line of a Python traceback,
// the first of a Go panic, and an error of the dynamic loader.
func NamesCause(line string) bool { return cause.MatchString(line) }
