package host

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/keylist"
)

// trust returns whose packages the service accepts: the pinned keys, or the last of the signed key
// lists that follow from them. It stores the lists that it followed, so that a caller cannot take
// back a revocation by leaving its list out. unpinned decides where no keys are pinned; it may be nil.
func (s service) trust(a adoption, offered []model.KeyList, unpinned func() (staging.Trust, error)) (staging.Trust, error) {
	if len(a.Keys) == 0 {
		if unpinned == nil {
			return staging.Trust{}, refused("%s", s.noKeys())
		}
		return unpinned()
	}
	pinned, err := staging.TrustIn(0, a.Keys, 1)
	if err != nil {
		return pinned, err
	}
	stored, err := readOptional[[]model.KeyList](s.file(keyListsFile))
	if err != nil {
		return pinned, err
	}
	var chain keylist.Chain
	var followed []model.KeyList
	for _, list := range slices.Concat(stored, offered) {
		if next, err := chain.Next(pinned, list); err == nil {
			chain, followed = next, append(followed, list)
		}
	}
	if len(followed) == 0 {
		return pinned, nil
	}
	if !slices.Equal(followed, stored) {
		if err := writeJSON(s.file(keyListsFile), followed); err != nil {
			return staging.Trust{}, err
		}
	}
	return chain.Last.Trust()
}

func (s service) noKeys() string {
	return "no keys were pinned for " + s.name + ", and the root helper trusts no others: run `theseus service adopt PACKAGE --trusted-key K.pub" + s.rootFlag() + "` on this host"
}
