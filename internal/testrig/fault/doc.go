// Package fault reports which fault was compiled into this build. Tests create bad releases with
// `make build FAULT=KIND`. A normal build has no fault, and the compiler drops the code that checks
// for one. Each fault is implemented next to the code that it breaks.
package fault
