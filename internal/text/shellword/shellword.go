// Package shellword quotes the words of commands that messages advise, so that they can be pasted into a shell.
package shellword

import "strings"

// plain holds the characters that no common shell interprets in an argument.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_/.@+-=,:"

// Quote returns text as one argument for sh. It adds quotes only if they are needed.
func Quote(text string) string {
	expands := strings.HasPrefix(text, "=") // in zsh, to the path of a program
	if text != "" && !expands && strings.Trim(text, plain) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
