// Package demo implements `theseus demo`: a temporary cluster of three members on loopback addresses,
// with clients that write to it, and the example service. It ignores the flags and variables that name a real
// cluster.
package demo
