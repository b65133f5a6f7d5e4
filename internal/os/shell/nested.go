package shell

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// This file finds the command line that a call passes to another shell, as `sudo sh -c LINE` does.

// options are the settings of a shell that decide whether it notices a failure.
type options struct{ errexit, pipefail bool }

// with applies the leading options among the arguments of a shell or of `set`, and returns the other arguments.
func (o options) with(args []string) (options, []string) {
	for len(args) > 0 && strings.IndexAny(args[0], "-+") == 0 {
		flags := args[0]
		args = args[1:]
		if strings.HasPrefix(flags, "--") {
			continue
		}
		on := flags[0] == '-'
		if strings.Contains(flags, "e") {
			o.errexit = on
		}
		if !strings.ContainsAny(flags, "oO") || len(args) == 0 {
			continue
		}
		switch args[0] {
		case "errexit":
			o.errexit = on
		case "pipefail":
			o.pipefail = on
		}
		args = args[1:]
	}
	return o, args
}

// nestedLine returns the line that a call gives to a shell, and that shell's options. outer are those of the caller.
func nestedLine(stmt *syntax.Stmt, outer options) (line string, o options, found bool) {
	words := wordsOf(stmt)
	for i, word := range words {
		args := words[i+1:]
		switch path.Base(word) {
		case "sh", "ash", "bash", "dash", "ksh", "zsh":
			if i > 0 && slices.Contains([]string{"-s", "--shell"}, words[i-1]) {
				continue // an option of su
			}
			o, rest := options{}.with(args)
			if len(rest) == 0 {
				line, found = hereDocument(stmt)
				return line, o, found
			}
			if slices.ContainsFunc(args[:len(args)-len(rest)], isCommandFlag) {
				return rest[0], o, true
			}
		case "su", "runuser", "flock":
			at := slices.IndexFunc(args, isCommandFlag)
			ownFlag := at >= 0 && at+1 < len(args) && !slices.Contains(args[:at], "--")
			if ownFlag && !slices.ContainsFunc(args[:at], isShell) {
				return args[at+1], options{}, true
			}
		case "ssh":
			if len(args) > 1 && !slices.ContainsFunc(args, isShell) {
				return args[len(args)-1], options{}, true
			}
		case "eval":
			if i == 0 {
				return strings.Join(args, " "), outer, true
			}
		}
	}
	return "", o, false
}

func isShell(word string) bool { return word == "sh" || word == "bash" }

func isCommandFlag(word string) bool {
	if strings.HasPrefix(word, "--") {
		return word == "--command"
	}
	return strings.HasPrefix(word, "-") && strings.Contains(word, "c")
}

func hereDocument(stmt *syntax.Stmt) (text string, found bool) {
	for _, r := range stmt.Redirs {
		if r.Hdoc != nil {
			return textOf(r.Hdoc.Parts), true
		}
	}
	return "", false
}

// wordsOf returns the program and the arguments of a call, or nothing for another statement.
func wordsOf(stmt *syntax.Stmt) (words []string) {
	if call, is := stmt.Cmd.(*syntax.CallExpr); is {
		for _, w := range call.Args {
			words = append(words, textOf(w.Parts))
		}
	}
	return words
}

func programOf(stmt *syntax.Stmt) string {
	if words := wordsOf(stmt); len(words) > 0 {
		return words[0]
	}
	return ""
}

var unescape = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\$`, `$`, "\\`", "`")

// textOf returns a word without its quotes. Each expansion becomes a placeholder.
func textOf(parts []syntax.WordPart) string {
	var text strings.Builder
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			text.WriteString(unescape.Replace(part.Value))
		case *syntax.SglQuoted:
			text.WriteString(part.Value)
		case *syntax.DblQuoted:
			text.WriteString(textOf(part.Parts))
		default:
			text.WriteString("_")
		}
	}
	return text.String()
}
