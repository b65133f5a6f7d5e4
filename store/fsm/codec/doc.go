// Package codec helps package fsm with the JSON of commands and records, and knows none of their types. By the start
// of the files' names:
//
//   - level finds and removes the fields that a protocol level lacks.
//   - memo caches decoded records.
//   - skim confirms that a record is decodable without decoding it.
//
// Apply calls this package, so the warning about edits in the comment of package fsm holds here too.
package codec
