package self

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
)

const agreementVersion = 1

// agreement records that two binaries produced the same records from a scenario. The result is reproducible,
// because the scenario starts from an empty store. The old version saves it before the swap, so that the new
// version can skip the scenario when it tests the rollback.
type agreement struct {
	V        int      `json:"v"`
	Images   []string `json:"images"`   // of both binaries, sorted
	Scenario string   `json:"scenario"` // SHA-256 of its file, in hex
}

func (b *workspace) agreementWith(image string) (a agreement, err error) {
	raw, err := os.ReadFile(b.path(fileScenario))
	sum := sha256.Sum256(raw)
	a = agreement{V: agreementVersion, Images: []string{b.Self.Image, image}, Scenario: hex.EncodeToString(sum[:])}
	slices.Sort(a.Images)
	return a, err
}

// agree records that this version and the binary with this image produced the same results.
func (b *workspace) agree(image string) {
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
		b.Log.Warn("could not save the result of a trial run", "error", err) // the scenario will run again
	}
}

// agreed reports whether this version and the binary are known to agree on the current scenario. It is false
// if the binary's image is unknown.
func (b *workspace) agreed() bool {
	if b.image == "" {
		return false
	}
	var there agreement
	raw, err := os.ReadFile(b.agreement)
	if err == nil {
		err = strictjson.DecodeVersion(raw, agreementVersion, &there)
	}
	here, hashErr := b.agreementWith(b.image)
	return err == nil && hashErr == nil && there.Scenario == here.Scenario && slices.Equal(there.Images, here.Images)
}
