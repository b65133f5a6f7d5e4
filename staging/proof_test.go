package staging

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// proofOf returns an archive's proof after a JSON round trip.
func proofOf(t *testing.T, archive []byte) Proof {
	t.Helper()
	p, err := openBytes(t, archive).Proof()
	if err != nil {
		t.Fatal(err)
	}
	raw, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	var got Proof
	if err := json.Unmarshal(raw, &got); err != nil {
		t.Fatal(err)
	}
	return got
}

func TestProof_SameFactsAsPackage(t *testing.T) {
	key, trust := newKey(t)
	open := trust
	open.AllowUnsigned = true
	for _, f := range formats {
		for _, by := range []*Key{&key, nil} {
			archive := good(by).in(t, f)
			want, err := verify(t, archive, archivefile.DefaultLimits(), open)
			if err != nil {
				t.Fatal(err)
			}
			got, err := proofOf(t, archive).Verify(open)
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Errorf("%s: %v\n%s", f, err, diff)
			}
		}
	}
}

func TestProof_SameErrorsAsPackage(t *testing.T) {
	key, trust := newKey(t)
	stranger, _ := newKey(t)
	rows := []struct {
		what    string
		corrupt func(d *draft)
	}{
		{"no signature", func(d *draft) { d.key = nil }},
		{"an empty signature", func(d *draft) { d.key = nil; d.tail = []part{{name: archivefile.SignatureName}} }},
		{"signed by an unknown key", func(d *draft) { d.key = &stranger }},
		{"sums changed after signing", func(d *draft) { tamperSums(d, key, "0", "1") }},
		{"wrong checksum of the manifest", func(d *draft) { d.at(archivefile.ManifestName).body += "# more\n" }},
		{"a manifest for another product", func(d *draft) {
			d.replace(archivefile.ManifestName, strings.Replace(goodManifest, "theseus", "argo", 1))
		}},
		{"no daemon for a platform of the manifest", func(d *draft) { d.remove("bin/linux/arm64/theseusd") }},
		{"an empty daemon", func(d *draft) { d.replace("bin/linux/arm64/theseusd", "") }},
		{"a daemon for a platform that the manifest does not name", func(d *draft) { d.add(part{name: "bin/linux/s390x/theseusd", body: "x"}) }},
		{"sums that name a file twice", func(d *draft) { d.text = new(string(d.sums.format()) + string(d.sums.format())) }},
	}
	for _, r := range rows {
		t.Run(r.what, func(t *testing.T) {
			d := good(&key)
			r.corrupt(d)
			for _, f := range formats {
				archive := d.in(t, f)
				_, want := verify(t, archive, archivefile.DefaultLimits(), trust)
				_, got := proofOf(t, archive).Verify(trust)
				if want == nil {
					t.Fatal("the package was accepted")
				}
				checkProblem(t, got, model.KindOf(want), want.Error())
			}
		})
	}
}

func TestProof_Incomplete(t *testing.T) {
	key, trust := newKey(t)
	whole := proofOf(t, good(&key).bytes(t))
	_, err := Proof{}.Verify(trust)
	checkProblem(t, err, model.Refused, "not signed")
	_, err = Proof{}.Verify(Trust{AllowUnsigned: true})
	checkProblem(t, err, model.Refused, "sha256sums")
	_, err = Proof{Sums: whole.Sums, Signature: whole.Signature}.Verify(trust)
	checkProblem(t, err, model.Refused, archivefile.ManifestName, "checksum")
	_, err = Proof{Sums: make([]byte, archivefile.SumsLimit+1)}.Verify(Trust{AllowUnsigned: true})
	checkProblem(t, err, model.TooLarge, archivefile.SumsName, "the limit")
	_, err = Proof{Sums: whole.Sums, Signature: whole.Signature, Manifest: make([]byte, archivefile.ManifestLimit+1)}.Verify(trust)
	checkProblem(t, err, model.TooLarge, archivefile.ManifestName, "the limit")

	d := good(&key)
	d.remove(archivefile.ManifestName)
	_, err = openBytes(t, d.bytes(t)).Proof()
	checkProblem(t, err, model.Refused, "no manifest.yaml")
}
