package stage

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Limits per user and per member. An upload over a limit is refused; it never evicts another user's
// upload.
const (
	maxActivePerUser   = 4 // uploads in progress
	maxActive          = 8
	maxPartialsPerUser = 2 // interrupted uploads kept for resuming
	maxPartials        = 8
)

// ownerDigits is the length of the prefix of an upload's name that identifies its user. The rest
// comes from the package's digest.
const ownerDigits = 16

// nameOf returns the name of a user's upload of a digest. Each user gets a different name, so no
// one can extend or drop another's upload. The name looks like a digest, because earlier releases
// name uploads by digest.
func nameOf(by, digest string) string {
	owner := sha256.Sum256([]byte(by))
	return hex.EncodeToString(owner[:])[:ownerDigits] + fmt.Sprintf("%.48s", digest)
}

func (in Request) name() string { return nameOf(in.By, in.Digest) }

// hasDigest reports whether the named upload is of the given digest, for any user.
func hasDigest(name, digest string) bool { return strings.HasPrefix(digest, name[ownerDigits:]) }

// withSlot calls receive, unless too many uploads are in progress.
func (r *Receiver) withSlot(by string, receive func() error) error {
	if err := r.begin(by); err != nil {
		return err
	}
	defer r.end(by)
	return receive()
}

func (r *Receiver) begin(by string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := 0
	for _, n := range r.active {
		all += n
	}
	switch {
	case r.active[by] >= maxActivePerUser:
		return r.noSlot("is receiving %d uploads of %s, the limit for one user: wait until one has ended", r.active[by], by)
	case all >= maxActive:
		return r.noSlot("is receiving %d uploads, the limit: wait until one has ended, or use another member", all)
	}
	r.active[by]++
	return nil
}

// noSlot returns the refusal of an upload that may succeed once others have ended. Its text begins with this member's name.
func (r *Receiver) noSlot(format string, args ...any) error {
	return model.Problemf(model.Conflict, "%s %s", r.Self.Name, fmt.Sprintf(format, args...)).About(model.UploadSlots, r.Self.Name)
}

func (r *Receiver) end(by string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.active[by]--; r.active[by] == 0 {
		delete(r.active, by)
	}
}

// makeRoomFor drops the user's oldest uploads so that at most maxPartialsPerUser remain, including this one.
// It fails if other users fill all the slots.
func (r *Receiver) makeRoomFor(name string) error {
	all, err := r.Store.Uploads().Partials()
	if err != nil {
		return err
	}
	var own []string
	others := 0
	for _, p := range all {
		switch {
		case p.Digest == name:
			return nil
		case strings.HasPrefix(p.Digest, name[:ownerDigits]):
			own = append(own, p.Digest)
		default:
			others++
		}
	}
	for ; len(own) >= maxPartialsPerUser; own = own[1:] {
		if err := r.dropPartial(own[0], "the same user started a newer upload"); err != nil {
			return err
		}
	}
	if others+len(own) >= maxPartials {
		return r.noSlot("keeps %d interrupted uploads of other users, the limit: use another member, or wait: each is deleted a day after its last byte", others)
	}
	return nil
}
