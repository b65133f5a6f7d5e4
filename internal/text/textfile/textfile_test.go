package textfile

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/theseusd/theseus/internal/testrig/savedas"
)

func TestDecode(t *testing.T) {
	const text = "Müller \U0001F600 \u010a \n\n\tsecond\n"
	for form, raw := range savedas.Forms(text) {
		if got, err := Decode(raw); string(got) != text || err != nil {
			t.Errorf("%s: %q, %v", form, got, err)
		}
	}
	for raw, want := range map[string]string{"a\rb\r": "a\nb\n", "a\r\r\nb\rc": "a\nb\rc", "": ""} {
		if got, err := Decode([]byte(raw)); string(got) != want || err != nil {
			t.Errorf("%q: %q, %v", raw, got, err)
		}
	}
}

func TestDecode_NotText(t *testing.T) {
	for raw, want := range map[string]string{
		"a\r\néM\xfcller":                  "line 2, column 3: byte 0xfc is not UTF-8",
		"PK\x03\x04\x14\x00":               "line 1, column 6: byte 0x00: it is binary",
		"\xff\xfea\x00b":                   "line 1, column 2: it is not a valid character of UTF-16", // half a character
		"\xff\xfea\x00\n\x00\x00\xd8b\x00": "line 2, column 1: it is not a valid character of UTF-16", // half a surrogate pair
		"\xff\xfe\x00\x00a\x00\x00\x00":    "it is binary data",                                       // UTF-32
		"a\x00b\x00":                       "line 1, column 2: byte 0x00: it is binary data, or UTF-16 without a byte-order mark",
	} {
		if got, err := Decode([]byte(raw)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v; want %q", raw, got, err, want)
		}
	}
}

func TestRead_Limit(t *testing.T) {
	if got, err := Read(strings.NewReader("1234"), 4); string(got) != "1234" || err != nil {
		t.Errorf("at the limit: %q, %v", got, err)
	}
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{path, "/dev/zero"} {
		if _, err := ReadFile(path, 4); err == nil || !strings.Contains(err.Error(), path+": it is larger than 4 bytes") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := FirstLine(strings.NewReader(strings.Repeat("x", lineLimit+1))); err == nil {
		t.Error("a line over the limit was read")
	}
}

func TestReadArmored(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte("#\u00a0M\xfcller\r\n  abc \r\n\ufeffdef\t"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadArmored(path); string(got) != "# M\xfcller\nabc\ndef\n" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

func TestSecret_FirstLine(t *testing.T) {
	const password = " corr\u010act horse " // in UTF-16, U+010A contains the byte of a line feed
	for form, raw := range savedas.Forms(password + "\n") {
		line, err := FirstLine(io.MultiReader(strings.NewReader(string(raw)), iotest.ErrReader(io.ErrNoProgress)))
		if err != nil {
			t.Errorf("%s: read past the first line: %v", form, err)
		}
		if got, err := Secret(line); got != password || err != nil {
			t.Errorf("%s: %q, %v", form, got, err)
		}
	}
	if _, err := Secret([]byte("h\xf6rse")); err == nil || strings.Contains(err.Error(), "f6") {
		t.Errorf("Windows-1252: %v", err)
	}
}

func TestReadings_WithAndWithoutBOM(t *testing.T) {
	for raw, want := range map[string][]string{
		"horse \r\n":    {"horse "},
		"\ufeffhorse\n": {"horse", "\ufeffhorse"},
		"h\xf6rse\n":    {"h\xf6rse"},
	} {
		if got := Readings([]byte(raw)); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", raw, got, want)
		}
	}
}
