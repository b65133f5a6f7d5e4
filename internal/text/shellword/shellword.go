// Package shellword quotes the words of commands for a shell, in scripts and in the advice of messages.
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

// Join returns texts as so many arguments for sh.
func Join(texts ...string) string {
	words := make([]string, len(texts))
	for i, text := range texts {
		words[i] = Quote(text)
	}
	return strings.Join(words, " ")
}
