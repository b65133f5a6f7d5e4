package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"strings"
)

// A mutant is one changed operator.
type mutant struct {
	target target
	number int // in its package, from 1
	file   string
	line   int
	change string  // function and expression, such as "limit: n {< to <=} max"
	tests  []*test // those that reach it
}

// key names the mutant independently of its line.
func (m *mutant) key() string { return m.path() + " " + m.change }

func (m *mutant) path() string { return path.Join(m.target.dir, m.file) }

// id selects the mutant in a test binary.
func (m *mutant) id() string { return fmt.Sprintf("%s:%d", m.target.dir, m.number) }

// operators has the replacements of each binary operator, and the code that switches between them.
// The code's arguments are the number of the first mutant and the operands; switch.go.txt has its
// functions. && and || are exchanged by De Morgan's laws, which keeps the short circuit.
var operators = map[token.Token]struct{ to, code string }{
	token.EQL:  {"!=", "(_on(%d) != (%s == %s))"},
	token.NEQ:  {"==", "(_on(%d) != (%s != %s))"},
	token.LSS:  {">= <=", "_lss(%d, %s, %s)"},
	token.LEQ:  {"> <", "_leq(%d, %s, %s)"},
	token.GTR:  {"<= >=", "_gtr(%d, %s, %s)"},
	token.GEQ:  {"< >", "_geq(%d, %s, %s)"},
	token.ADD:  {"-", "_add(%d, %s, %s)"},
	token.SUB:  {"+", "_sub(%d, %s, %s)"},
	token.LAND: {"||", "(_on(%[1]d) != (_on(%[1]d) != bool(%[2]s) && _on(%[1]d) != bool(%[3]s)))"},
	token.LOR:  {"&&", "(_on(%[1]d) != (_on(%[1]d) != bool(%[2]s) || _on(%[1]d) != bool(%[3]s)))"},
}

// A rewriter turns the files of a package into code that holds all its mutants.
type rewriter struct {
	target  target
	fset    *token.FileSet
	info    *types.Info
	mutants []*mutant
	seen    map[string]int // counts equal keys

	source   []byte // of the current file
	function string // or variable, at the top level
}

func (r *rewriter) file(f *ast.File, source []byte) string {
	r.source = source
	var code strings.Builder
	at := f.FileStart
	add := func(name string, n ast.Node) {
		r.function = name
		code.WriteString(r.text(at, n.Pos()) + r.rewrite(n))
		at = n.End()
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(n.Name.Name, n)
		case *ast.ValueSpec:
			add(n.Names[0].Name, n)
		default:
			return true
		}
		return false
	})
	return code.String() + r.text(at, f.FileEnd)
}

func (r *rewriter) text(from, to token.Pos) string {
	file := r.fset.File(from)
	return string(r.source[file.Offset(from):file.Offset(to)])
}

func (r *rewriter) rewrite(root ast.Node) string {
	var code strings.Builder
	at := root.Pos()
	ast.Inspect(root, func(n ast.Node) bool {
		e, ok := n.(ast.Expr)
		if !ok {
			return true
		}
		if r.info.Types[e].Value != nil {
			return false // a constant cannot change at run time
		}
		mutated := r.mutate(e)
		if mutated != "" {
			code.WriteString(r.text(at, e.Pos()) + mutated)
			at = e.End()
		}
		return mutated == ""
	})
	return code.String() + r.text(at, root.End())
}

// mutate returns the code that replaces e, or "" if e's own operator has no mutant.
func (r *rewriter) mutate(e ast.Expr) string {
	first := len(r.mutants) + 1
	switch e := e.(type) {
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			r.add(e.OpPos, "{drop !}"+brief(e.X))
			return fmt.Sprintf("(_on(%d) == bool(%s))", first, r.rewrite(e.X))
		}
	case *ast.BinaryExpr:
		op, ok := operators[e.Op]
		if !ok || types.Identical(r.info.TypeOf(e).Underlying(), types.Typ[types.String]) {
			return ""
		}
		left := e.X
		if chain, ok := left.(*ast.BinaryExpr); ok && chain.Op == e.Op {
			left = chain.Y
		}
		for to := range strings.FieldsSeq(op.to) {
			r.add(e.OpPos, fmt.Sprintf("%s {%s to %s} %s", brief(left), e.Op, to, brief(e.Y)))
		}
		return fmt.Sprintf(op.code, first, r.rewrite(e.X), r.rewrite(e.Y))
	}
	return ""
}

func (r *rewriter) add(pos token.Pos, change string) {
	at := r.fset.Position(pos)
	m := &mutant{target: r.target, number: len(r.mutants) + 1, file: at.Filename, line: at.Line, change: r.function + ": " + change}
	if r.seen[m.key()]++; r.seen[m.key()] > 1 {
		m.change += fmt.Sprintf(" #%d", r.seen[m.key()])
	}
	r.mutants = append(r.mutants, m)
}

func brief(e ast.Expr) string {
	const limit = 50
	text := []rune(types.ExprString(e))
	if len(text) > limit {
		return string(text[:limit]) + "..."
	}
	return string(text)
}
