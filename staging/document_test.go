package staging

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/savedas"
)

func TestSignatures_ResavedText(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	if err := Keygen(file, ""); err != nil {
		t.Fatal(err)
	}
	key, err := LoadKey(file, "")
	if err != nil {
		t.Fatal(err)
	}
	trust, err := LoadTrust([]string{key.Public()}, true) // a bad signature is refused even where none is needed
	if err != nil {
		t.Fatal(err)
	}
	forms := savedas.Forms("one\ntwo\n")
	for signedForm, remedy := range map[string]string{"UTF-8": "dos2unix", "CRLF": "unix2dos"} {
		sig := key.SignDocument(forms[signedForm], "")
		for form, text := range forms {
			want := remedy
			if form == signedForm {
				want = "<nil>"
			}
			_, ofDocument := trust.JudgeDocument("index.json", text, sig)
			_, ofPackage := trust.checkSignature(text, sig)
			for _, err := range []error{trust.Vouched(text, sig), ofDocument, ofPackage} {
				if !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("signed as %s, saved as %s: got %v, want %s", signedForm, form, err, want)
				}
			}
		}
		if err := trust.Vouched([]byte("one\r\nthree\r\n"), sig); err == nil || strings.Contains(err.Error(), "line ends") {
			t.Errorf("a changed text gives %v", err)
		}
	}
}
