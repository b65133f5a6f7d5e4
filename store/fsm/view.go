package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm/codec"
)

// View is a consistent read of the records. It is valid only during the function that receives it.
type View struct {
	tx    *bolt.Tx
	brief bool
}

// NewView returns a View of tx.
func NewView(tx *bolt.Tx) *View { return &View{tx: tx} }

// Brief returns a View whose runs may lack Transcript, Events and Impact, which are most of a large run.
func (v *View) Brief() *View { return &View{tx: v.tx, brief: true} }

// Cluster returns the cluster's record, or ErrNotFound before the member has joined.
func (v *View) Cluster() (model.Cluster, error) {
	return must[model.Cluster](v.tx, bucketRecords, keyCluster)
}

// Members returns all members, sorted by ID.
func (v *View) Members() ([]model.Member, error) {
	all, err := listPrefix[model.Member](v.tx, bucketMembers, nil)
	if all == nil {
		all = []model.Member{}
	}
	return all, err
}

// Member returns a member by ID, or ErrNotFound.
func (v *View) Member(id string) (model.Member, error) {
	return must[model.Member](v.tx, bucketMembers, []byte(id))
}

// Enrolment returns a joiner's enrolment by ID, or ErrNotFound.
func (v *View) Enrolment(id string) (model.Enrolment, error) {
	return must[model.Enrolment](v.tx, bucketEnrolled, []byte(id))
}

// JoinTokens returns all join tokens, including expired ones and those of earlier protocol levels.
func (v *View) JoinTokens() ([]model.JoinToken, error) {
	all, err := list[model.JoinToken](v.tx, bucketInvites)
	if err != nil {
		return nil, err
	}
	tokens, err := list[model.Token](v.tx, bucketTokens)
	for _, t := range tokens {
		if t.Join {
			all = append(all, model.JoinToken{Hash: t.Hash, Expires: t.Expires})
		}
	}
	return all, err
}

// Key returns the public key of a current, removed or enrolled member, or "". It ignores unknown
// fields, since a member that is too old must still be able to call the others.
func Key(v *View, id string) (string, error) {
	for _, bucket := range [][]byte{bucketEnrolled, bucketRemoved} {
		var whose struct {
			Key string `json:"key"`
		}
		if err := glimpse(v.tx, bucket, []byte(id), &whose); err != nil || whose.Key != "" {
			return whose.Key, err
		}
	}
	return "", nil
}

// Removal returns a member's removal by ID, or ErrNotFound.
func (v *View) Removal(id string) (model.Removal, error) {
	return must[model.Removal](v.tx, bucketRemoved, []byte(id))
}

// Staging returns the staging in progress, or nil.
func (v *View) Staging() (*model.Staging, error) {
	s, ok, err := get[model.Staging](v.tx, bucketRecords, keyStaging)
	if err != nil || !ok {
		return nil, err
	}
	return &s, nil
}

// Release returns the last finished upgrade if it has been unstaged, or nil. Lagging members still
// catch up with it.
func (v *View) Release() (*model.Upgrade, error) {
	u, ok, err := get[model.Upgrade](v.tx, bucketRecords, keyRelease)
	if err != nil || !ok {
		return nil, err
	}
	return &u, nil
}

// Profile returns a profile by name, or ErrNotFound.
func (v *View) Profile(name string) (model.Profile, error) {
	return must[model.Profile](v.tx, bucketProfiles, []byte(name))
}

// Profiles returns all profiles, sorted by name.
func (v *View) Profiles() ([]model.Profile, error) { return list[model.Profile](v.tx, bucketProfiles) }

// User returns a user by name, or ErrNotFound.
func (v *View) User(name string) (model.User, error) {
	return must[model.User](v.tx, bucketUsers, []byte(name))
}

// Token returns a login or join token by the hash of its secret, or ErrNotFound. It does not check
// expiry.
func (v *View) Token(hash string) (model.Token, error) {
	return must[model.Token](v.tx, bucketTokens, []byte(hash))
}

// ProfilesAfter returns a page of profiles in bytewise name order, starting after the given name, and reads
// no others. The page ends at limit profiles or once it reaches size bytes. more reports whether any are
// left.
func (v *View) ProfilesAfter(after string, limit, size int) (page []ProfileJSON, more bool, err error) {
	page = []ProfileJSON{}
	r := profileReader{form: codec.FormOf[model.Profile](), written: codec.WrittenAs[model.Profile](map[string]string{
		"Validated": "true", "Available": "true", "Partial": "false", "Errors": "[", "Meta": "{", "Params": "{", "Profiles": "["})}
	err = profilesIn(v.tx).Each([]byte(after), func(e profileEntry) (bool, error) {
		if more = len(page) < limit && size <= 0; more || len(page) == limit {
			return false, nil
		}
		raw := e.Record()
		p, err := r.read(e.Name, raw)
		page, size = append(page, p), size-len(raw)
		return err == nil, err
	})
	return page, more, err
}

// ProfileJSON is a profile in its API encoding.
type ProfileJSON struct {
	Name string
	JSON []byte
}

// profileReader produces the API encoding of profiles. Most are stored in that form, and
// re-encoding them would dominate the time of a long list.
type profileReader struct {
	form    codec.Form
	written codec.Written
}

func (r profileReader) read(name, raw []byte) (ProfileJSON, error) {
	seen, err := faultyRead(bucketProfiles, raw)
	if err == nil && r.form.Fits(seen) && r.written.Is(seen) {
		return ProfileJSON{Name: string(name), JSON: bytes.Clone(seen)}, nil
	}
	var p model.Profile
	if err := decodeRecord(bucketProfiles, name, raw, &p); err != nil {
		return ProfileJSON{}, err
	}
	return ProfileForPeople(p)
}

// ProfileForPeople returns p in its API encoding.
func ProfileForPeople(p model.Profile) (ProfileJSON, error) {
	p.Fill()
	raw, err := json.Marshal(p)
	return ProfileJSON{Name: p.Name, JSON: raw}, err
}

// Stored gives access to parts of a profile without decoding all of it. It is valid as long as its
// View.
type Stored struct {
	tx   *bolt.Tx
	name []byte
}

// Stored returns a handle for the named profile, which need not exist.
func (v *View) Stored(name string) Stored { return Stored{tx: v.tx, name: []byte(name)} }

// Params returns params as JSON by key, including at least the requested ones that exist. It
// returns ErrNotFound if there is no such profile.
func (s Stored) Params(keys ...string) (map[string]json.RawMessage, error) {
	if !profilesIn(s.tx).Has(s.name) {
		return nil, ErrNotFound
	}
	split := profilesIn(s.tx).Params(s.name)
	if split == nil {
		var whole struct{ Params map[string]json.RawMessage }
		err := glimpse(s.tx, bucketProfiles, s.name, &whole)
		return whole.Params, err
	}
	some := map[string]json.RawMessage{}
	for _, key := range keys {
		if raw := split.Get(key); raw != nil {
			some[key] = raw
		}
	}
	return some, nil
}

// Size returns the stored size in bytes, or 0 if there is no such profile.
func (s Stored) Size() int { return profilesIn(s.tx).Size(s.name) }

// Digest returns the digest of the stored profile, for ProfileChange.Was. For a missing profile it is the
// digest of empty input.
func (s Stored) Digest() string { return EntryDigest(recordIn(s.tx, bucketProfiles, s.name)) }

// ProfileSizes yields the name and stored size of each profile, starting after the given name.
func (v *View) ProfileSizes(after string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		_ = profilesIn(v.tx).Each([]byte(after), func(p profileEntry) (bool, error) { // the callback never fails
			return yield(string(p.Name), p.Size()), nil
		})
	}
}

// Misfit returns the index and error of the first change that the current records would refuse. The
// error is nil if there is none.
func (v *View) Misfit(c ParamsChange) (first int, err error) {
	_, first, err = c.apply(v.tx)
	return first, err
}

// Recorded is the version information in the records.
type Recorded struct {
	Cluster string // the cluster version; "" without a cluster record
	Level   int    // the protocol level
	Image   string // the member's last reported image, or ""
	Boot    string // the process that has reported it
}

// Old reports whether the records are those of a cluster below OldestLevel.
func (r Recorded) Old() bool { return r.Cluster != "" && r.Level < OldestLevel }

// Recorded reads the few fields that decide whether a binary may serve these records. It ignores unknown
// fields, so that an old binary can report that it is too old instead of failing to decode them.
func (v *View) Recorded(member string) (r Recorded, err error) {
	var cluster struct {
		Version string `json:"version"`
		Level   int    `json:"level"`
	}
	var whole model.Cluster
	if decoded.Lend(keyCluster, recordIn(v.tx, bucketRecords, keyCluster), &whole) {
		cluster.Version, cluster.Level = whole.Version, whole.Level
	} else if err := glimpse(v.tx, bucketRecords, keyCluster, &cluster); err != nil {
		return r, err
	}
	var m struct {
		Image string `json:"image"`
		Boot  string `json:"boot"`
	}
	err = glimpse(v.tx, bucketMembers, []byte(member), &m)
	return Recorded{Cluster: cluster.Version, Level: cluster.Level, Image: m.Image, Boot: m.Boot}, err
}

func glimpse(tx *bolt.Tx, bucket, key []byte, into any) error {
	raw := tx.Bucket(bucket).Get(key)
	if raw == nil {
		return nil
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("read record %s/%s: %w", bucket, key, err)
	}
	return nil
}

// checkLevel refuses records whose protocol level is above this build's. It does so even if this build knows
// all of their fields, since the leader may write unknown fields later.
func checkLevel(tx *bolt.Tx) error {
	v := NewView(tx)
	r, err := v.Recorded("")
	if err != nil || r.Cluster == "" {
		return err
	}
	if r.Level > Level {
		return fmt.Errorf("the cluster is at protocol level %d, and this build reads up to %d", r.Level, Level)
	}
	_, err = v.Cluster()
	return errors.Join(Released(r.Level), err)
}
