// Package fault implements the faults that test builds inject into record handling. In a normal
// build it does nothing.
//
//   - badstate cannot read member records.
//   - badreplay reads every record but applies a command differently, which only a comparison
//     detects.
//   - oneway writes an extra field when serving, but not in a trial run. The previous version then
//     cannot read the record.
package fault
