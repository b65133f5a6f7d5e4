package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm/fault"
	"github.com/theseusd/theseus/store/fsm/profiles"
	"github.com/theseusd/theseus/store/fsm/skim"
)

// View reads the records as of one moment. It is good only inside the function
// that it was handed to.
type View struct {
	tx    *bolt.Tx
	known known // of a rehearsal; nil anywhere else
}

// NewView reads in tx.
func NewView(tx *bolt.Tx) *View { return &View{tx: tx} }

// Cluster is the record of the cluster; ErrNotFound before a member has joined one.
func (v *View) Cluster() (model.Cluster, error) {
	return must[model.Cluster](v.tx, bucketRecords, keyCluster)
}

// Members are all members by id.
func (v *View) Members() ([]model.Member, error) { return list[model.Member](v.tx, bucketMembers) }

// Member is one member by id, or ErrNotFound.
func (v *View) Member(id string) (model.Member, error) {
	return must[model.Member](v.tx, bucketMembers, []byte(id))
}

// Enrolment is that of somebody who may be added, by id, or ErrNotFound.
func (v *View) Enrolment(id string) (model.Enrolment, error) {
	return must[model.Enrolment](v.tx, bucketEnrolled, []byte(id))
}

// JoinTokens are all of them, those of the protocol level before too. Whether one has
// expired is the caller's question.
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

// Key is the public key of a member, of one that was removed, or of somebody who may be added; ""
// is that none is on record. It passes over what it does not know: a member whose version is
// too old must still be able to ask the others.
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

// Removal is that of a member, by id, or ErrNotFound.
func (v *View) Removal(id string) (model.Removal, error) {
	return must[model.Removal](v.tx, bucketRemoved, []byte(id))
}

// Staging is the archive on its way, or nil.
func (v *View) Staging() (*model.Staging, error) {
	s, ok, err := get[model.Staging](v.tx, bucketRecords, keyStaging)
	if err != nil || !ok {
		return nil, err
	}
	return &s, nil
}

// Upgrade is the upgrade staged, under way or last ended, or nil.
func (v *View) Upgrade() (*model.Upgrade, error) {
	u, ok, err := upgradeIn(v.tx, v.known, keyUpgrade)
	if err != nil || !ok {
		return nil, err
	}
	return &u, nil
}

// Release is the upgrade that finished last and was unstaged since, or nil: late members
// still follow it.
func (v *View) Release() (*model.Upgrade, error) {
	u, ok, err := upgradeIn(v.tx, v.known, keyRelease)
	if err != nil || !ok {
		return nil, err
	}
	return &u, nil
}

// Profile is one profile by name, or ErrNotFound.
func (v *View) Profile(name string) (model.Profile, error) {
	return must[model.Profile](v.tx, bucketProfiles, []byte(name))
}

// Profiles are all profiles by name.
func (v *View) Profiles() ([]model.Profile, error) { return list[model.Profile](v.tx, bucketProfiles) }

// User is one user by name, or ErrNotFound.
func (v *View) User(name string) (model.User, error) {
	return must[model.User](v.tx, bucketUsers, []byte(name))
}

// Token is a login or join token by the hash of its secret, or ErrNotFound.
// Whether it has expired is the caller's question.
func (v *View) Token(hash string) (model.Token, error) {
	return must[model.Token](v.tx, bucketTokens, []byte(hash))
}

// ProfilesAfter are the profiles whose names come behind after in the order of their bytes,
// limit of them at most. No others are read. Once they take size bytes there are no more of
// them, and more reports whether some are left.
func (v *View) ProfilesAfter(after string, limit, size int) (page []ProfileJSON, more bool, err error) {
	page = []ProfileJSON{}
	r := profileReader{form: skim.Of[model.Profile](), written: skim.WrittenAs[model.Profile](map[string]string{
		"Validated": "true", "Available": "true", "Partial": "false", "Errors": "[", "Meta": "{", "Params": "{", "Profiles": "["})}
	err = profiles.In(v.tx).Each([]byte(after), func(e profiles.Entry) (bool, error) {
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

// ProfileJSON is a profile as people get it.
type ProfileJSON struct {
	Name string
	JSON []byte
}

// profileReader reads profiles for people. Most are on disk as they get them: to read those
// and to write them again would take nearly all the time of a long list.
type profileReader struct {
	form    skim.Form
	written skim.Written
}

func (r profileReader) read(name, raw []byte) (ProfileJSON, error) {
	seen, err := fault.Read(bucketProfiles, raw)
	if err == nil && r.form.Fits(seen) && r.written.Is(seen) {
		return ProfileJSON{Name: string(name), JSON: bytes.Clone(seen)}, nil
	}
	var p model.Profile
	if err := decodeRecord(bucketProfiles, name, raw, &p); err != nil {
		return ProfileJSON{}, err
	}
	return ProfileForPeople(p)
}

// ProfileForPeople is a profile as people get it.
func ProfileForPeople(p model.Profile) (ProfileJSON, error) {
	p.Fill()
	raw, err := json.Marshal(p)
	return ProfileJSON{Name: p.Name, JSON: raw}, err
}

// Stored is a profile as it is kept: what can be known of it without reading all of it. It is good
// as long as the View that it is of.
type Stored struct {
	tx   *bolt.Tx
	name []byte
}

// Stored is the profile of that name, whether there is one or not.
func (v *View) Stored(name string) Stored { return Stored{tx: v.tx, name: []byte(name)} }

// Params are the values of params as JSON, by key: at least those asked for that it has.
// ErrNotFound is that there is no such profile.
func (s Stored) Params(keys ...string) (map[string]json.RawMessage, error) {
	if !profiles.In(s.tx).Has(s.name) {
		return nil, ErrNotFound
	}
	split := profiles.In(s.tx).Params(s.name)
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

// Size is how many bytes it takes, 0 if there is none.
func (s Stored) Size() int { return profiles.In(s.tx).Size(s.name) }

// Digest is by which a ProfileChange names what it replaces; of none it is that of nothing.
func (s Stored) Digest() string { return EntryDigest(recordIn(s.tx, bucketProfiles, s.name)) }

// ProfileSizes are the names of the profiles behind after, and how many bytes each takes.
func (v *View) ProfileSizes(after string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		_ = profiles.In(v.tx).Each([]byte(after), func(p profiles.Entry) (bool, error) { // no error comes of it
			return yield(string(p.Name), p.Size()), nil
		})
	}
}

// Misfit is the first of the changes that would be refused as the records are,
// and with what; no error says that none would.
func (v *View) Misfit(c ParamsChange) (first int, err error) {
	_, first, err = c.apply(v.tx)
	return first, err
}

// Recorded is what the records say of versions, as of the last applied entry.
type Recorded struct {
	Cluster string // the cluster version; "" before a cluster's record is here
	Level   int    // the protocol level
	Image   string // what the member last reported to run; "" if it never did
}

// Recorded reads the little that decides whether a binary may serve these
// records. Unlike everything else here it passes over fields that it does not
// know: a binary that is too old is to say so, and not that it cannot read.
func (v *View) Recorded(member string) (r Recorded, err error) {
	var cluster struct {
		Version string `json:"version"`
		Level   int    `json:"level"`
	}
	if err := glimpse(v.tx, bucketRecords, keyCluster, &cluster); err != nil {
		return r, err
	}
	var m struct {
		Image string `json:"image"`
	}
	err = glimpse(v.tx, bucketMembers, []byte(member), &m)
	return Recorded{Cluster: cluster.Version, Level: cluster.Level, Image: m.Image}, err
}

func glimpse(tx *bolt.Tx, bucket, key []byte, into any) error {
	raw := tx.Bucket(bucket).Get(key)
	if raw == nil {
		return nil
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("look at record %s/%s: %w", bucket, key, err)
	}
	return nil
}

// checkLevel reads the record of the cluster, and refuses records of a protocol
// level above this build's, even if it happens to know every field in them: the
// leader may write what it does not know.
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
