package binary

import (
	"bytes"
	"strings"
	"time"
)

const tailLimit = 2 << 10 // bytes of output quoted in an error

// OutputDelay is the time allowed for reading a program's output after it exits. It is long because truncated
// output would count as the program's failure.
const OutputDelay = 10 * time.Second

// OutputTail formats the end of a program's output as a suffix for an error message.
func OutputTail(out []byte) string {
	text := strings.TrimSpace(string(bytes.ToValidUTF8(out, []byte("?"))))
	if text == "" {
		return ""
	}
	return ": " + text[max(0, len(text)-tailLimit):]
}
