package trial

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/strictjson"
)

const agreementVersion = 1

// agreement is that two executables have made the same records of a scenario. They do so again:
// it begins with no records, and what comes of it depends on nothing else. Before a swap the old
// version writes that down, and the new one, which proves that the old one can be returned to,
// need not find it out again.
type agreement struct {
	V        int      `json:"v"`
	Images   []string `json:"images"`   // of both, sorted
	Scenario string   `json:"scenario"` // SHA-256 of its file, in hex
}

func (b *bench) agreementWith(image string) (a agreement, err error) {
	raw, err := os.ReadFile(b.path(fileScenario))
	sum := sha256.Sum256(raw)
	a = agreement{V: agreementVersion, Images: []string{b.Self.Image, image}, Scenario: hex.EncodeToString(sum[:])}
	slices.Sort(a.Images)
	return a, err
}

// agree keeps that this version and the executable, which has this image, have come to the same.
func (b *bench) agree(image string) {
	if b.agreement == "" {
		return
	}
	a, err := b.agreementWith(image)
	if err == nil {
		var raw []byte
		if raw, err = json.Marshal(a); err == nil {
			err = durable.WriteBytes(b.agreement, 0o600, raw)
		}
	}
	if err != nil {
		b.Log.Warn("could not save the result of a trial run", "error", err) // it is shown again
	}
}

// agreed reports whether this version and the executable are known to come to the same in the
// scenario that is laid out. Of one whose image is not known nothing is.
func (b *bench) agreed() bool {
	if b.image == "" {
		return false
	}
	var there agreement
	raw, err := os.ReadFile(b.agreement)
	if err == nil {
		err = strictjson.DecodeVersion(raw, agreementVersion, &there)
	}
	here, unread := b.agreementWith(b.image)
	return err == nil && unread == nil && there.Scenario == here.Scenario && slices.Equal(there.Images, here.Images)
}
