package report_test

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/report"
)

// testdata/history-1.7 has the records of a host that ran release 1.7.0, and its answers about each run.

// releasedWords holds parts of the summary of each run, newest first.
var releasedWords = [][]string{
	{"Undid 1 update"},
	{"Patched 1 host", "taken back on n1"},
	{"The update of probe failed on n1, and was undone.", "cannot convert its cache",
		"the installation of probe has failed"},
	{"Patched 1 host"},
	{"app was rolled back to 1.0.3, as admin asked.", "migrations had begun"},
	{"Every host runs app 1.0.3."},
	{"app was rolled back to 1.0.1, as admin asked."},
	{"The upgrade of app to 1.0.2 failed on n1, and was reverted there.", "app.service has failed (exit status 1)",
		"No module named 'no_such_module'", "reverted, on 1.0.1"},
	{"Every host runs app 1.0.1."},
}

func TestHistory_OfRelease(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var answers []struct {
		Entry, Item json.RawMessage
		Receipt     model.SignedReceipt
	}
	must(json.Unmarshal(unpack(t, "answers.json.gz"), &answers))
	path := filepath.Join(t.TempDir(), "records.db")
	must(os.WriteFile(path, unpack(t, "records.db.gz"), 0o600))
	records, err := replay.Open(path)
	must(err)
	defer records.Close()

	list, err := fsm.Read(records, report.History)
	if err != nil || len(list) != len(answers) {
		t.Fatalf("the history has %d runs, want %d: %v", len(list), len(answers), err)
	}
	for i, entry := range list {
		item, err := fsm.Find(records, report.HistoryItem, entry.ID)
		must(err)
		wantKept(t, entry.ID, answers[i].Entry, marshal(t, entry))
		wantKept(t, entry.ID, answers[i].Item, marshal(t, item))
		for _, words := range releasedWords[i] {
			wantText(t, item.Summary, words)
		}
		kept, err := fsm.Read(records, func(v *fsm.View) (fsm.ReceiptPut, error) {
			return fsm.Past{View: v}.Receipt(entry.ID)
		})
		if err != nil || kept.Receipt != answers[i].Receipt {
			t.Errorf("%s has another receipt: %v", entry.ID, err)
		}
	}
}

func unpack(t *testing.T, name string) []byte {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", "history-1.7", name))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func marshal[T any](t *testing.T, value T) json.RawMessage {
	t.Helper()
	raw, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// wantKept checks that a JSON value is unchanged, apart from new fields.
func wantKept(t *testing.T, path string, before, now json.RawMessage) {
	t.Helper()
	var oldFields, fields map[string]json.RawMessage
	var oldItems, items []json.RawMessage
	var oldText, text string
	both := func(old, present any) bool {
		return json.Unmarshal(before, old) == nil && json.Unmarshal(now, present) == nil
	}
	switch {
	case both(&oldFields, &fields):
		for name, old := range oldFields {
			wantKept(t, path+"."+name, old, fields[name])
		}
	case both(&oldItems, &items) && len(items) == len(oldItems):
		for i, old := range oldItems {
			wantKept(t, path+"[]", old, items[i])
		}
	case both(&oldText, &text) && text == oldText: // the escapes may differ
	case !slices.Equal(before, now):
		t.Errorf("%s was %s, and is now %s", path, before, now)
	}
}
