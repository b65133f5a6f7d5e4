package replay

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/store/fsm"
)

func TestReplay_FaultNamesCommand(t *testing.T) {
	for want, data := range map[string][]byte{
		"command later.op at index 7":            fsm.Command{Op: "later.op", Body: []byte("{}")}.Encode(),
		"command cluster.probe at index 7: read": []byte(`{"op":"cluster.probe","id":"i","at":"","body":{},"later":1}`),
		"a command at index 7":                   []byte(`{`),
	} {
		_, err := newCopy(t).Replay(&Commands{entries: []fileEntry{{Index: 7, Data: data}}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestReadCommands_Strict(t *testing.T) {
	for name, text := range map[string]string{
		"empty": "", "another version": `{"v":2,"after":1}`, "unknown field": `{"v":1,"after":1,"later":1}`,
		"cut": `{"v":1,"after":1}{"index":2,"da`, "no base64": `{"v":1,"after":1}{"index":2,"data":"?"}`,
	} {
		path := filepath.Join(t.TempDir(), "commands")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := ReadCommands(path); err == nil {
			t.Errorf("%s: read as %+v", name, c)
		}
	}
}
