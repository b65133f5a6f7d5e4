// Package savedas encodes a test's text as editors and shells save it.
package savedas

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Forms returns text in each encoding, by the name of the encoding.
func Forms(text string) map[string][]byte {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"UTF-8":             []byte(text),
		"CRLF":              []byte(crlf),
		"UTF-8 with BOM":    []byte("\ufeff" + crlf),
		"UTF-16LE with BOM": PowerShell(text),
		"UTF-16BE with BOM": encode(binary.BigEndian, "\ufeff"+text),
	}
}

// PowerShell returns text in the encoding that the > redirection of Windows PowerShell writes.
func PowerShell(text string) []byte {
	return encode(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))
}

func encode(order binary.AppendByteOrder, text string) (raw []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return raw
}
