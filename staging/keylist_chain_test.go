package staging

import (
	"encoding/base64"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// keys creates and caches key pairs by name.
type keys struct {
	*testing.T
	made map[string]Key
}

func (k keys) of(name string) Key {
	if key, there := k.made[name]; there {
		return key
	}
	path := filepath.Join(k.TempDir(), name)
	if err := Keygen(path, ""); err != nil {
		k.Fatal(err)
	}
	key, err := LoadKey(path, "")
	if err != nil {
		k.Fatal(err)
	}
	k.made[name] = key
	return key
}

// trusting returns the Trust of a member whose host has the named keys.
func (k keys) trusting(names ...string) Trust {
	var own []string
	for _, name := range names {
		own = append(own, k.of(name).Public())
	}
	t, err := LoadTrust(own, false)
	if err != nil {
		k.Fatal(err)
	}
	return t
}

func (k keys) named(names string) (all []model.TrustedKey) {
	for _, name := range strings.Fields(names) {
		all = append(all, model.TrustedKey{Name: name, Key: k.of(name).Public()})
	}
	return all
}

// after returns the signed list that follows before.
func (k keys) after(before model.KeyList, threshold int, names, revoked, signers string) model.KeyList {
	k.Helper()
	l := KeyList{Number: 1}
	if before.List != "" {
		var err error
		if l, err = KeyListAfter(before.List); err != nil {
			k.Fatal(err)
		}
	}
	l.Threshold, l.Keys, l.Revoked = threshold, k.named(names), k.named(revoked)
	text, err := l.Text()
	if err != nil {
		k.Fatal(err)
	}
	return k.sign(text, signers)
}

func (k keys) sign(text, signers string) model.KeyList {
	signed := model.KeyList{List: text}
	for _, name := range strings.Fields(signers) {
		signed.Signatures += string(k.of(name).SignDocument([]byte(text), ""))
	}
	return signed
}

// current returns the names of the keys that a member trusts, given the recorded lists.
func current(own Trust, lists ...model.KeyList) string {
	var names []string
	for _, k := range FollowKeyLists(own, lists).Last.Keys {
		names = append(names, k.Name)
	}
	return strings.Join(names, " ")
}

func newKeys(t *testing.T) keys { return keys{t, map[string]Key{}} }

func TestKeyChain_NewListNeedsPreviousKeys(t *testing.T) {
	k := newKeys(t)
	own := k.trusting("root")
	one := k.after(model.KeyList{}, 1, "a b", "", "root")
	two := k.after(one, 2, "a b c", "", "b")
	three := k.after(two, 1, "c", "a", "a c")
	for _, row := range []struct {
		what  string
		lists []model.KeyList
		want  string
	}{
		{"none", nil, ""},
		{"the first", []model.KeyList{one}, "a b"},
		{"all", []model.KeyList{one, two, three}, "c"},
		{"first list unsigned", []model.KeyList{k.sign(one.List, "")}, ""},
		{"first list self-signed", []model.KeyList{k.sign(one.List, "a")}, ""},
		{"second list signed by the host key", []model.KeyList{one, k.sign(two.List, "root")}, "a b"},
		{"too few signatures", []model.KeyList{one, two, k.sign(three.List, "a")}, "a b c"},
		{"one key signs twice", []model.KeyList{one, two, k.sign(three.List, "a a")}, "a b c"},
		{"a list is missing", []model.KeyList{one, three}, "a b"},
		{"old lists replayed", []model.KeyList{one, two, three, two, one}, "c"},
		{"invalid lists in between", []model.KeyList{one, {List: "{}"}, {}, two}, "a b c"},
		{"changed after it was signed", []model.KeyList{{List: strings.Replace(one.List, `"a"`, `"x"`, 1), Signatures: one.Signatures}}, ""},
	} {
		if got := current(own, row.lists...); got != row.want {
			t.Errorf("%s: keys %q, want %q", row.what, got, row.want)
		}
	}
}

func TestKeyChain_CRLF(t *testing.T) {
	k := newKeys(t)
	own := k.trusting("root")
	first := k.after(model.KeyList{}, 1, "ann", "", "root")
	resaved := first
	resaved.List = strings.ReplaceAll(first.List, "\n", "\r\n")
	if _, err := (KeyChain{}).Next(own, resaved); err == nil || !strings.Contains(err.Error(), "with LF line ends") {
		t.Errorf("the list itself: %v", err)
	}
	next := k.after(resaved, 1, "bob", "", "ann")
	if _, err := FollowKeyLists(own, []model.KeyList{first}).Next(own, next); err == nil || !strings.Contains(err.Error(), "other line ends") {
		t.Errorf("the list after it: %v", err)
	}
}

func TestRevokedKey_StaysRevoked(t *testing.T) {
	k := newKeys(t)
	own := k.trusting("root")
	one := k.after(model.KeyList{}, 1, "a b", "", "root")
	two := k.after(one, 1, "b", "a", "b")
	for _, again := range []model.KeyList{k.after(two, 1, "a b", "", "b"), k.after(two, 1, "b", "", "b")} {
		if got := current(own, one, two, again); got != "b" {
			t.Errorf("the revoked key is trusted again: %q", got)
		}
		_, err := FollowKeyLists(own, []model.KeyList{one, two}).Next(own, again)
		if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "does not list a as revoked") {
			t.Error(err)
		}
	}
	if got := current(own, one, two, k.after(two, 1, "b c", "a", "b")); got != "b c" {
		t.Errorf("keys %q", got)
	}
}

func TestRevokedKey_RecognizedUnderOtherID(t *testing.T) {
	k := newKeys(t)
	raw, err := base64.StdEncoding.DecodeString(k.of("a").Public())
	if err != nil {
		t.Fatal(err)
	}
	raw[2] ^= 1 // a byte of the key ID
	again := model.TrustedKey{Name: "c", Key: base64.StdEncoding.EncodeToString(raw)}
	for _, l := range []KeyList{
		{Number: 1, Threshold: 1, Keys: append(k.named("b"), again), Revoked: k.named("a")},
		{Number: 1, Threshold: 2, Keys: append(k.named("a"), again)},
	} {
		if _, err := l.Text(); model.KindOf(err) != model.Malformed || !strings.Contains(err.Error(), "the key appears twice") {
			t.Errorf("%+v: %v", l, err)
		}
	}
}

// A stolen host key cannot start a new chain while the first chain is valid.
func TestKeyChain_StolenHostKeyCannotStartAnother(t *testing.T) {
	k := newKeys(t)
	first := k.after(model.KeyList{}, 1, "a", "", "root")
	lists := []model.KeyList{first, k.after(first, 1, "b", "a root", "a"),
		k.after(model.KeyList{}, 1, "thief", "", "root"), k.after(model.KeyList{}, 1, "thief", "", "spare")}
	if got := current(k.trusting("root", "spare"), lists...); got != "b" {
		t.Errorf("keys %q", got)
	}
}

// After all keys are lost, root installs a new key on the hosts, and a new chain starts from it.
func TestKeyChain_NewHostKeyStartsNewChain(t *testing.T) {
	k := newKeys(t)
	lost := k.after(model.KeyList{}, 1, "a", "", "root")
	fresh := k.after(model.KeyList{}, 1, "b", "", "new")
	lists := []model.KeyList{lost, fresh, k.after(fresh, 1, "b c", "", "b")}
	for want, own := range map[string][]string{"a": {"root"}, "b c": {"new"}, "": {"other"}} {
		if got := current(k.trusting(own...), lists...); got != want {
			t.Errorf("a member that has %v trusts %q, want %q", own, got, want)
		}
	}
	if got := current(k.trusting("root", "new"), lists...); got != "a" {
		t.Errorf("with the old host key still present, the member trusts %q", got)
	}
}

func TestList_Invalid(t *testing.T) {
	k := newKeys(t)
	good := func() KeyList { return KeyList{Number: 1, Threshold: 1, Keys: k.named("a b")} }
	for want, corrupt := range map[string]func(*KeyList){
		`"number" is 0`: func(l *KeyList) { l.Number = 0 },
		`"number" is 2`: func(l *KeyList) { l.Number = 2 },
		"0 keys":        func(l *KeyList) { l.Keys = nil },
		"33 keys":       func(l *KeyList) { l.Keys = slices.Repeat(l.Keys[:1], 33) },
		"threshold 0":   func(l *KeyList) { l.Threshold = 0 },
		"threshold 3":   func(l *KeyList) { l.Threshold = 3 },
		`name "a b"`:    func(l *KeyList) { l.Keys[0].Name = "a b" },
		"b: the name":   func(l *KeyList) { l.Keys[0].Name = "b" },
		"c: the name":   func(l *KeyList) { l.Revoked = []model.TrustedKey{{Name: "c", Key: l.Keys[0].Key}} },
		`"/etc/passwd"`: func(l *KeyList) { l.Keys[0].Key = "/etc/passwd" },
		`"x" is not`:    func(l *KeyList) { l.Revoked = []model.TrustedKey{{Name: "c", Key: "x"}} },
	} {
		l := good()
		corrupt(&l)
		if _, err := l.Text(); model.KindOf(err) != model.Malformed || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	for _, text := range []string{"", "{}", "[]", `{"number":1,"number":1}`, `{"until":"2030"}`, strings.Repeat(" ", textLimit+1)} {
		if _, err := ParseKeyList(text); model.KindOf(err) != model.Malformed && model.KindOf(err) != model.TooLarge {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"number":1,"threshold":1,"keys":[{"name":"a","key":"RWSOEjQyfXejCLYNRgcCuKcKNvtdNeHp20/ZH299iOY1nDpizEH3O/nz"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		l, err := ParseKeyList(text)
		if err != nil {
			return
		}
		again, err := l.Text()
		if err != nil {
			t.Fatal(err)
		}
		if back, err := ParseKeyList(again); err != nil || len(back.Keys) != len(l.Keys) || back.Threshold != l.Threshold {
			t.Errorf("%q became %q: %v", text, again, err)
		}
	})
}
