package staging

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

const serviceManifest = `name: pair
version: 15.20
running-version: v
healthy: h
services:
  - {name: b, unit: b, paths: [/b]}
  - {name: a, unit: a, paths: [/a]}
`

func serviceDraft() *draft {
	d := &draft{sums: sums{}}
	d.add(part{name: archivefile.ManifestName, body: serviceManifest})
	d.add(part{name: "services/a.tar", body: "tree"})
	d.add(part{name: "services/b.tar", body: "tree"})
	return d
}

func openDraft(t *testing.T, d *draft) *Package {
	t.Helper()
	archive := d.bytes(t)
	p, err := Open(bytes.NewReader(archive), int64(len(archive)), archivefile.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestVerify_ServiceImages(t *testing.T) {
	images := map[string]bool{}
	for _, change := range []func(*draft){
		func(*draft) {},
		func(d *draft) { d.replace("services/a.tar", "another tree") },
		func(d *draft) { d.replace(archivefile.ManifestName, serviceManifest+"backup: b\n") },
	} {
		d := serviceDraft()
		change(d)
		f, err := openDraft(t, d).Verify(t.Context(), Trust{AllowUnsigned: true})
		if err != nil || f.Service != "pair" || len(f.Services) != 2 || f.Services[0].Name != "b" {
			t.Fatalf("got %+v, %v", f, err)
		}
		images[f.Services[0].Image], images[f.Services[1].Image] = true, true
	}
	if len(images) != 5 { // when service a's tree changes, only service b keeps its image
		t.Errorf("got %d images, want 5", len(images))
	}
}

func TestVerify_ServiceRefusals(t *testing.T) {
	for want, change := range map[string]func(*draft){
		"there is no services/a.tar":                func(d *draft) { d.remove("services/a.tar") },
		"services/a.tar does not have the checksum": func(d *draft) { d.at("services/a.tar").body = "changed" },
		"services/c.tar is not the tree":            func(d *draft) { d.add(part{name: "services/c.tar", body: "tree"}) },
		"either theseusd or services":               func(d *draft) { d.add(part{name: "bin/linux/amd64/theseusd", body: daemonFor("amd64")}) },
		`manifest.yaml, line 8, field "new"`:        func(d *draft) { d.replace(archivefile.ManifestName, serviceManifest+"new: a\n") },
	} {
		d := serviceDraft()
		change(d)
		if _, err := openDraft(t, d).Verify(t.Context(), Trust{AllowUnsigned: true}); model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestTree_Refusals(t *testing.T) {
	changedTree, daemon := serviceDraft(), good(nil)
	changedTree.at("services/a.tar").body = "changed"
	daemon.add(part{name: "services/a.tar", body: "tree"})
	for _, c := range []struct {
		d             *draft
		service, want string
	}{
		{changedTree, "a", "does not have the checksum"},
		{serviceDraft(), "c", `no service "c"`},
		{daemon, "a", `no service "a"`},
	} {
		r, _, err := openDraft(t, c.d).Tree(c.service)
		if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}
