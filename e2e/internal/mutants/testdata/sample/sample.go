// Package sample is mutated by TestRun_Sample.
package sample

const limit = 1 + 2

func full(n int) bool { return n >= limit }

func positive(p *int) bool { return p != nil && *p > 0 }

func implies(a, b bool) bool { return !a || b }

func span(from, to int) int { return to - from + 1 }

func untested(s string) bool { return s+"x" == "x" }
