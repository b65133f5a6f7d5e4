package stage

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// counted counts the times that a package is opened.
type counted struct {
	*store.Store
	opened atomic.Int64
}

func (c *counted) Archive(digest string) (*blob.Archive, error) {
	c.opened.Add(1)
	return c.Store.Archive(digest)
}

// attend calls Attend for a package that the member has accepted and is still receiving, or for no package if
// id is "".
func attend(t *testing.T, a *Attester, id string, of model.Archive) {
	t.Helper()
	var p ledger.Picture
	if a.Cluster = (leads{}); id != "" {
		p.Staging = &model.Staging{ID: id, Archive: of, Answers: map[string]model.Vote{a.Self.ID: {}}}
	}
	if acted, err := a.Attend(t.Context(), p); acted || err != nil {
		t.Fatalf("acted %t, %v", acted, err)
	}
	synctest.Wait()
}

func TestHasher_HashesDuringUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s, _ := newAttester(t)
		of := storePackage(t, s, attestBuildPackage(t))
		attend(t, a, "dropped", model.Archive{Digest: "none"})
		attend(t, a, "next", of)
		if digest, size := a.stopHasher().Digest(); digest != of.Digest || size != of.Size {
			t.Errorf("hashed %d bytes of %s, want %d of %s", size, digest, of.Size, of.Digest)
		}
		attend(t, a, "next", of)
		if found := a.attest(t.Context(), of); len(found) > 0 {
			t.Errorf("an intact copy was refused: %q", found)
		}
	})
}

func TestHasher_StopsWhenStagingEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s, _ := newAttester(t)
		records := &counted{Store: s}
		a.Records = records
		attend(t, a, "dropped", model.Archive{Digest: "none"})
		attend(t, a, "", model.Archive{})
		time.Sleep(time.Minute)
		if n := records.opened.Load(); n != 1 {
			t.Errorf("looked for the package %d times, want once", n)
		}
	})
}
