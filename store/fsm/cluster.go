package fsm

import (
	"bytes"
	"errors"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// ClusterLevel raises the protocol level, once every member can read it.
type ClusterLevel struct {
	Before int `json:"before"`
	Level  int `json:"level"`
}

// ClusterFloor records the leader's version as the minimum leader version (the floor). It is a
// compare-and-set on the previous floor.
type ClusterFloor struct {
	Before  string `json:"before"`
	Version string `json:"version"`
}

// ClusterInit is a cluster's first command.
type ClusterInit struct {
	Cluster model.Cluster `json:"cluster"`
	Admin   model.User    `json:"admin"`
}

// Probe is a no-op that tests whether writes work.
type Probe struct {
	Member string `json:"member"`
}

// MemberReport is a member's description of itself, sent at every start and change.
type MemberReport struct {
	Member model.Member `json:"member"`
}

// MemberRemove deletes a member that has left the Raft configuration.
type MemberRemove struct {
	ID string `json:"id"`
}

// MemberEnrol records a joiner that has a certificate and may be added.
type MemberEnrol struct {
	Enrolment model.Enrolment `json:"enrolment"`
}

// InviteMake stores a join token. It deletes the tokens that expired before a given time (RFC 3339, UTC), and
// their enrolments that have not become members.
type InviteMake struct {
	Token   model.JoinToken `json:"token"`
	Before  string          `json:"before"`
	Retired int             `json:"retired,omitempty"` // number of retired API CAs when it was created
}

// InviteRevoke deletes a join token, and its enrolments that have not become members.
type InviteRevoke struct {
	Hash string `json:"hash"`
}

// MemberRevoke marks a member as permanently removed. Its credentials, such as its certificate, are no longer
// accepted.
type MemberRevoke struct {
	ID string `json:"id"`
}

// TokenPut stores a login or join token under its hash.
type TokenPut struct {
	Token model.Token `json:"token"`
}

// TokenPrune deletes the tokens that expired before a given time (RFC 3339, UTC).
type TokenPrune struct {
	Before string `json:"before"`
}

func clusterOps() map[Op]op {
	return map[Op]op{
		OpMemberEnrol:  with(enrolMember, MemberEnrol{Enrolment: model.Enrolment{ID: "sample"}}).from(6),
		OpMemberRevoke: with(revokeMember, MemberRevoke{ID: "sample"}).from(6),
		OpInviteMake:   with(makeInvite, InviteMake{Token: model.JoinToken{Hash: "sample"}}).from(6),
		OpInviteRevoke: with(revokeInvite, InviteRevoke{Hash: "sample"}).from(6),
		OpClusterInit:  with(initCluster, ClusterInit{Admin: model.User{Name: "sample"}}),
		OpProbe:        userData(with(func(entry, Probe) error { return nil }, Probe{})), // simulates a user's write
		OpMemberReport: with(reportMember, MemberReport{Member: model.Member{ID: "sample"}}),
		OpMemberRemove: with(removeMember, MemberRemove{ID: "sample"}),
		OpTokenPut:     with(putToken, TokenPut{Token: model.Token{Hash: "sample"}}),
		OpTokenPrune:   with(pruneTokens, TokenPrune{Before: "2000-01-01T00:00:00Z"}),
		OpClusterLevel: with(raiseLevel, ClusterLevel{Before: -1}),
		OpClusterFloor: with(moveFloor, ClusterFloor{Before: "sample"}),
		OpStateDigest:  with(func(entry, StateDigest) error { return nil }, StateDigest{}),
		OpCanaryWrite:  with(writeCanary, CanaryWrite{}),
	}
}

func initCluster(e entry, c ClusterInit) error {
	if e.tx.Bucket(bucketRecords).Get(keyCluster) != nil {
		return ErrExists
	}
	if err := e.put(bucketUsers, []byte(c.Admin.Name), c.Admin); err != nil {
		return err
	}
	return e.put(bucketRecords, keyCluster, c.Cluster)
}

// reportMember stores a member's report. It refuses new members during an upgrade, whose plan is already
// fixed.
func reportMember(e entry, c MemberReport) error {
	before, known, err := get[model.Member](e.tx, bucketMembers, []byte(c.Member.ID))
	if err != nil {
		return err
	}
	if !known {
		u, ok, err := NewView(e.tx).stagedRun()
		if err != nil {
			return err
		}
		if ok && u.Phase.Status() == "working" {
			return ErrConflict
		}
	}
	if err := putReported(e, c.Member); err != nil {
		return err
	}
	if !known {
		return nil
	}
	if err := dropReleasedPoints(e, before); err != nil {
		return err
	}
	if err := dropRecovered(e, c.Member); err != nil {
		return err
	}
	return settleOutages(e)
}

// removeMember deletes a member's record. It also removes the member from an upgrade's plan and turn, so that
// the upgrade does not wait for it.
func removeMember(e entry, c MemberRemove) error {
	runs, err := NewView(e.tx).runsAndRelease()
	if err != nil {
		return err
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	for _, run := range runs {
		if b.keepsPatched && run.Completed && kind.Of(run).TakesHost {
			continue
		}
		if err := haltForRemoval(e, run, c.ID); err != nil {
			return err
		}
		err := changeUpgrade(e, run.ID, "", func(u *model.Upgrade) error {
			*u = without(*u, c.ID)
			return nil
		})
		if err != nil {
			return err
		}
	}
	err = changeParked(e, func(all []model.Upgrade) []model.Upgrade {
		for i := range all {
			all[i] = without(all[i], c.ID)
		}
		return all
	})
	if err != nil {
		return err
	}
	if err := putMaintenance(e, c.ID, nil); err != nil {
		return err
	}
	if err := dropRecovered(e, model.Member{ID: c.ID}); err != nil {
		return err
	}
	if err := e.tx.Bucket(bucketRecords).Delete(receivedKey(c.ID)); err != nil {
		return err
	}
	if err := releaseLabels(e, b, c.ID); err != nil {
		return err
	}
	if err := e.drop(bucketRecords, patchStateKey(c.ID)); err != nil {
		return err
	}
	if err := e.tx.Bucket(bucketRecords).Delete(proofKey(c.ID)); err != nil {
		return err
	}
	return e.drop(bucketMembers, []byte(c.ID))
}

func without(u model.Upgrade, id string) model.Upgrade {
	var rest []model.Progress
	for _, p := range u.Members {
		if p.ID != id {
			rest = append(rest, p)
		}
	}
	u.Members = rest
	endTurn(&u, id)
	return u
}

func makeInvite(e entry, c InviteMake) error {
	cas, err := Authorities(NewView(e.tx))
	if err == nil && len(cas.Retired) != c.Retired {
		err = ErrConflict // the token names a CA that was retired in the meantime
	}
	if err != nil {
		return err
	}
	tokens, err := list[model.JoinToken](e.tx, bucketInvites)
	if err != nil {
		return err
	}
	for _, t := range tokens {
		if t.Expires < c.Before {
			if err := forgetInvite(e, t.Hash); err != nil {
				return err
			}
		}
	}
	return put(e.tx, bucketInvites, []byte(c.Token.Hash), c.Token)
}

func revokeInvite(e entry, c InviteRevoke) error {
	if e.tx.Bucket(bucketTokens).Get([]byte(c.Hash)) == nil && e.tx.Bucket(bucketInvites).Get([]byte(c.Hash)) == nil {
		return ErrNotFound
	}
	return forgetInvite(e, c.Hash)
}

// forgetInvite deletes a join token, and its enrolments that have not become members.
func forgetInvite(e entry, hash string) error {
	enrolled, err := list[model.Enrolment](e.tx, bucketEnrolled)
	if err != nil {
		return err
	}
	for _, one := range enrolled {
		if one.Token == hash && e.tx.Bucket(bucketMembers).Get([]byte(one.ID)) == nil {
			if err := e.tx.Bucket(bucketEnrolled).Delete([]byte(one.ID)); err != nil {
				return err
			}
		}
	}
	return errors.Join(e.tx.Bucket(bucketTokens).Delete([]byte(hash)), e.tx.Bucket(bucketInvites).Delete([]byte(hash)))
}

func enrolMember(e entry, c MemberEnrol) error {
	if err := MayEnrol(NewView(e.tx), c.Enrolment); err != nil {
		return err
	}
	if err := countInvite(e, c.Enrolment.Token); err != nil {
		return err
	}
	return put(e.tx, bucketEnrolled, []byte(c.Enrolment.ID), c.Enrolment)
}

// MayEnrol returns an error if an enrolment would be refused. ErrExists means that it is already recorded, so
// a joiner that retries gets only one audit line. ErrConflict means that the join token is used up or gone.
func MayEnrol(v *View, joiner model.Enrolment) error {
	if before, err := v.Enrolment(joiner.ID); err == nil && before == joiner {
		return ErrExists
	}
	if joiner.Token == "" { // a former member needs no join token
		return nil
	}
	t, err := invite(v.tx, joiner.Token)
	if err == nil && t.Used >= t.Uses {
		err = ErrConflict
	}
	return err
}

// invite looks up a join token by its hash. Tokens of the previous protocol level have no usage limit.
func invite(tx *bolt.Tx, hash string) (model.JoinToken, error) {
	t, counts, err := get[model.JoinToken](tx, bucketInvites, []byte(hash))
	if err != nil || counts {
		return t, err
	}
	before, _, err := get[model.Token](tx, bucketTokens, []byte(hash))
	if before.Join {
		t = model.JoinToken{Hash: hash, Expires: before.Expires, Uses: 1000}
	}
	return t, err
}

func countInvite(e entry, hash string) error {
	if hash == "" {
		return nil
	}
	t, err := invite(e.tx, hash)
	if err != nil {
		return err
	}
	t.Used++
	return errors.Join(e.tx.Bucket(bucketTokens).Delete([]byte(hash)), put(e.tx, bucketInvites, []byte(hash), t))
}

// revokeMember marks a member as removed. It keeps the member's record until the member has left the Raft
// configuration.
func revokeMember(e entry, c MemberRevoke) error {
	m, _, err := get[model.Member](e.tx, bucketMembers, []byte(c.ID))
	if err != nil {
		return err
	}
	key, err := Key(NewView(e.tx), c.ID)
	if err != nil {
		return err
	}
	if err := e.tx.Bucket(bucketEnrolled).Delete([]byte(c.ID)); err != nil {
		return err
	}
	return put(e.tx, bucketRemoved, []byte(c.ID), model.Removal{ID: c.ID, Name: m.Name, At: e.at, Key: key})
}

func putToken(e entry, c TokenPut) error {
	return put(e.tx, bucketTokens, []byte(c.Token.Hash), c.Token)
}

func pruneTokens(e entry, c TokenPrune) error {
	tokens, err := list[model.Token](e.tx, bucketTokens)
	if err != nil {
		return err
	}
	for _, t := range tokens {
		if bytes.Compare([]byte(t.Expires), []byte(c.Before)) < 0 {
			if err := e.tx.Bucket(bucketTokens).Delete([]byte(t.Hash)); err != nil {
				return err
			}
		}
	}
	return nil
}

func changeCluster(e entry, change func(*model.Cluster) error) error {
	c, err := must[model.Cluster](e.tx, bucketRecords, keyCluster)
	if err != nil {
		return err
	}
	if err := change(&c); err != nil {
		return err
	}
	return e.put(bucketRecords, keyCluster, c)
}

func raiseLevel(e entry, c ClusterLevel) error {
	err := changeCluster(e, func(cluster *model.Cluster) error {
		if cluster.Level != c.Before || c.Level <= c.Before {
			return ErrConflict
		}
		cluster.Level = c.Level
		return nil
	})
	if err != nil {
		return err
	}
	if err := carryReceived(e, c.Before, c.Level); err != nil {
		return err
	}
	return carryBarred(e, c.Before, c.Level)
}

func moveFloor(e entry, c ClusterFloor) error {
	return changeCluster(e, func(cluster *model.Cluster) error {
		if cluster.Floor != c.Before {
			return ErrConflict
		}
		cluster.Floor = c.Version
		return nil
	})
}
