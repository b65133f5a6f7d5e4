package api

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

const keysPath = "/api/v3/system/keys"

func newKey(t *testing.T) staging.Key {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := staging.Keygen(path, ""); err != nil {
		t.Fatal(err)
	}
	key, err := staging.LoadKey(path, "")
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// listBody returns a request body with a key list signed by signers.
func listBody(t *testing.T, l staging.KeyList, signers ...staging.Key) string {
	t.Helper()
	text, err := l.Text()
	if err != nil {
		t.Fatal(err)
	}
	signed := model.KeyList{List: text}
	for _, key := range signers {
		signed.Signatures += string(key.SignDocument([]byte(text), ""))
	}
	raw, err := json.Marshal(signed)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func trusting(name string, key staging.Key) staging.KeyList {
	return staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{{Name: name, Key: key.Public()}}}
}

// Every request here is made by an admin.
func TestKeys_AdminCannotSetUnsignedList(t *testing.T) {
	root, build, thief := newKey(t), newKey(t), newKey(t)
	own, err := staging.LoadTrust([]string{root.Public()}, false)
	if err != nil {
		t.Fatal(err)
	}
	m := memberTrusting(t, own, "1.0.0")
	stage := func(key staging.Key, says string) {
		t.Helper()
		w := m.want(t, "POST", stagePath, foreignPackage(t, key, "1.1.0", release.StampText("theseusd", "1.1.0")), 422, "")
		if !strings.Contains(w.Body.String(), says) {
			t.Errorf("staged: %s, want %s", w.Body, says)
		}
	}
	taken := errPassedRules.Error() // the package has passed all checks
	for _, signers := range [][]staging.Key{nil, {thief}} {
		m.want(t, "PUT", keysPath, listBody(t, trusting("thief", thief), signers...), 422, "")
	}
	stage(thief, "not trusted here")
	stage(root, taken)

	m.want(t, "PUT", keysPath, listBody(t, trusting("build", build), root), 200, "")
	stage(build, taken)
	stage(root, "not in list 1 of trusted keys")

	// The host's key signs the first list, but cannot sign later ones.
	m.want(t, "PUT", keysPath, listBody(t, trusting("thief", thief), root), 409, "")
	var now model.TrustedKeys
	if err := json.Unmarshal(m.want(t, "GET", keysPath, "", 200, "").Body.Bytes(), &now); err != nil {
		t.Fatal(err)
	}
	next, err := staging.KeyListAfter(now.List)
	if err != nil {
		t.Fatal(err)
	}
	next.Keys = append(next.Keys, model.TrustedKey{Name: "thief", Key: thief.Public()})
	m.want(t, "PUT", keysPath, listBody(t, next, root, thief), 422, "")
	stage(thief, "not in list 1 of trusted keys")
}
