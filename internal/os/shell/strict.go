package shell

import (
	"errors"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// This file finds the places at which a command line goes on, or succeeds, after one of its parts has failed.

// strictPrefix makes a line run as under sh -e.
const strictPrefix = "set -e; "

// Strict returns a line that ends at its first failed command. A single call is returned as it is, so that its
// package keeps its bytes.
func Strict(line string) string {
	if line == "" || isSingleCall(line) {
		return line
	}
	return strictPrefix + line
}

// Doubtful reports whether the success of a packed command proves too little: it has several commands or a pipe, and
// comes from a build that has neither checked it with HiddenFailure nor applied Strict.
func Doubtful(line string) bool {
	if line == "" {
		return false
	}
	strict := isSingleCall(line) || strings.HasPrefix(line, strictPrefix)
	return !strict || HiddenFailure(line) != nil
}

// The results of HiddenFailure.
var (
	ErrPipe = errors.New("it has a pipe, and sh ignores a failure before the pipe's last command: " +
		"write a file first, or use `bash -e -o pipefail -c '...'`")
	errList = errors.New("it has several commands in a place where a failure does not end them, such as `sh -c` " +
		"or the left side of `||`: give that shell the option -e, or join them with &&")
	errAnd = errors.New("it goes on after a failure on the left side of &&: " +
		"put those commands on lines of their own, or use `if`")
	errBackground = errors.New("it ignores the failure of a command that ends with &: " +
		"remove the &, or add `wait $!`")
	errSubstitution = errors.New("it ignores the failure of a command in <(...) or >(...): " +
		"write a file first, or use a pipe under `bash -e -o pipefail -c '...'`")
	errUnparsed = errors.New("it cannot be searched for pipes: move it into a script")
)

// HiddenFailure describes a construct that hides a failure even from sh -e, or returns nil. ErrPipe comes before the
// others. It looks into the lines of nested shells, but into no script. `a || b` and `if a` count as handling a
// failure.
func HiddenFailure(line string) error {
	var s search
	s.line(line, options{errexit: true})
	if slices.Contains(s.found, ErrPipe) {
		return ErrPipe
	}
	if len(s.found) > 0 {
		return s.found[0]
	}
	return nil
}

func parse(line string) (*syntax.File, error) {
	return syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(strings.NewReader(line), "")
}

// isSingleCall reports whether a line runs one program, on which sh -e has no effect.
func isSingleCall(line string) bool {
	file, err := parse(line)
	if err != nil || len(file.Stmts) != 1 {
		return false
	}
	statements := 0
	syntax.Walk(file, func(n syntax.Node) bool {
		if _, is := n.(*syntax.Stmt); is {
			statements++
		}
		return true
	})
	program := programOf(file.Stmts[0])
	return statements == 1 && !slices.Contains([]string{"", ".", "source", "eval"}, program)
}

// search collects the hidden failures of a line.
type search struct {
	found []error
	waits bool // the present line waits for a process by its ID, and so gets its exit status
}

func (s *search) line(text string, o options) {
	file, err := parse(text)
	if err != nil {
		s.found = append(s.found, errUnparsed)
		return
	}
	inner := search{waits: waitsByID(file)}
	inner.list(file.Stmts, o, true)
	s.found = append(s.found, inner.found...)
}

// list searches consecutive statements. reported is set if the exit status of the last one is looked at.
func (s *search) list(all []*syntax.Stmt, o options, reported bool) {
	for i, stmt := range all {
		last := i == len(all)-1
		seen := reported
		if !last {
			seen = readsStatus(all[i+1])
		}
		s.statement(stmt, o, seen)
		if words := wordsOf(stmt); len(words) > 0 && words[0] == "set" {
			o, _ = o.with(words[1:])
		}
	}
}

func (s *search) statement(stmt *syntax.Stmt, o options, reported bool) {
	if stmt.Background && !s.waits {
		s.found = append(s.found, errBackground)
	}
	for _, r := range stmt.Redirs {
		s.expansions(r, o)
	}
	switch c := stmt.Cmd.(type) {
	case *syntax.BinaryCmd:
		s.binary(c, o, reported)
	case *syntax.Block:
		s.list(c.Stmts, o, reported)
	case *syntax.Subshell:
		s.list(c.Stmts, o, reported || o.errexit)
	case *syntax.IfClause:
		for ; c != nil; c = c.Else {
			s.list(c.Cond, o, true)
			s.list(c.Then, o, reported)
		}
	case *syntax.WhileClause:
		s.list(c.Cond, o, true)
		s.list(c.Do, o, false)
	case *syntax.ForClause:
		s.expansions(c.Loop, o)
		s.list(c.Do, o, false)
	case *syntax.CaseClause:
		s.expansions(c.Word, o)
		for _, item := range c.Items {
			s.list(item.Stmts, o, reported)
		}
	case *syntax.CallExpr:
		s.expansions(c, o)
		if text, inner, found := nestedLine(stmt, o); found {
			s.line(text, inner)
		}
		if !reported && !o.errexit && mayFail(stmt) {
			s.found = append(s.found, errList)
		}
	case nil: // only redirections
	default:
		s.expansions(c, o)
	}
}

func (s *search) binary(c *syntax.BinaryCmd, o options, reported bool) {
	left := o
	switch c.Op {
	case syntax.AndStmt:
		left.errexit = false
		if !reported && mayFail(c.X) {
			s.found = append(s.found, errAnd)
		}
	case syntax.OrStmt:
		left.errexit = false
	default:
		if !o.pipefail {
			s.found = append(s.found, ErrPipe)
		}
	}
	s.statement(c.X, left, true)
	s.statement(c.Y, o, reported)
}

// expansions searches the statements below a node, such as those of $(...).
func (s *search) expansions(node syntax.Node, o options) {
	syntax.Walk(node, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.ProcSubst:
			s.found = append(s.found, errSubstitution)
		case *syntax.Stmt:
			s.statement(n, o, true)
			return false
		}
		return true
	})
}

// harmless are the programs whose failure is an answer, or that do not fail unless they write to a file.
var harmless = []string{"[", "test", "grep", "command", ":", "true", "set", "umask", "trap", "sleep", "echo", "exit"}

// mayFail reports whether the failure of a statement could mean that work was left undone.
func mayFail(stmt *syntax.Stmt) bool {
	switch c := stmt.Cmd.(type) {
	case *syntax.BinaryCmd:
		return mayFail(c.X) || mayFail(c.Y)
	case *syntax.TestClause:
		return false
	case *syntax.CallExpr:
		if len(c.Args) == 0 {
			return contains(c, func(*syntax.CmdSubst) bool { return true })
		}
	}
	writes := slices.ContainsFunc(stmt.Redirs, func(r *syntax.Redirect) bool {
		return r.Op != syntax.DplOut && r.Word.Lit() != "/dev/null"
	})
	return writes || !slices.Contains(harmless, programOf(stmt))
}

func readsStatus(stmt *syntax.Stmt) bool {
	return contains(stmt, func(p *syntax.ParamExp) bool { return p.Param != nil && p.Param.Value == "?" })
}

func waitsByID(file *syntax.File) bool {
	return contains(file, func(stmt *syntax.Stmt) bool { return programOf(stmt) == "wait" && len(wordsOf(stmt)) > 1 })
}

// contains reports whether a node of the type T below root matches.
func contains[T syntax.Node](root syntax.Node, matches func(T) bool) (found bool) {
	syntax.Walk(root, func(n syntax.Node) bool {
		if node, is := n.(T); is && matches(node) {
			found = true
		}
		return !found
	})
	return found
}

// filters are programs whose exit code says nothing about their input.
var filters = []string{"cat", "cut", "head", "logger", "sort", "tail", "tee", "tr", "uniq", "wc"}

// LastFilter returns the program at the end of a line, if a pipe leads to it and it succeeds whatever it reads.
func LastFilter(line string) string {
	file, err := parse(line)
	if err != nil || len(file.Stmts) == 0 {
		return ""
	}
	last := file.Stmts[len(file.Stmts)-1]
	for {
		c, binary := last.Cmd.(*syntax.BinaryCmd)
		if !binary {
			return ""
		}
		piped := c.Op == syntax.Pipe || c.Op == syntax.PipeAll
		if last = c.Y; piped && slices.Contains(filters, programOf(last)) {
			return programOf(last)
		}
	}
}
