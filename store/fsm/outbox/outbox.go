// Package outbox holds the replicated state of outgoing notifications: which exist, which member is
// sending one, and which were delivered. It is a single record, changed by log commands, so each
// leader knows what its predecessor sent.
package outbox

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
)

const (
	// ReceiversMost is how many receivers there can be.
	ReceiversMost = 32
	waitingMost   = 100 // messages that are not received yet: the oldest are given up
	kept          = 200 // about upgrades, so that none is made again; and as many about troubles
)

// Box is the record.
type Box struct {
	Receivers []model.Receiver `json:"receivers,omitempty"` // by name
	Notices   []model.Notice   `json:"notices,omitempty"`   // the oldest first
}

// Receiver is one by name, or nil.
func (b *Box) Receiver(name string) *model.Receiver {
	i := slices.IndexFunc(b.Receivers, func(r model.Receiver) bool { return r.Name == name })
	if i < 0 {
		return nil
	}
	return &b.Receivers[i]
}

// Put adds a receiver, or has it take the place of the one of its name, with what waits for that.
// It reports whether there was room.
func (b *Box) Put(r model.Receiver) bool {
	if old := b.Receiver(r.Name); old != nil {
		*old = r
		return true
	}
	if len(b.Receivers) >= ReceiversMost {
		return false
	}
	b.Receivers = append(b.Receivers, r)
	slices.SortFunc(b.Receivers, func(one, other model.Receiver) int { return cmp.Compare(one.Name, other.Name) })
	return true
}

// Delete removes a receiver, and gives up what waits for it. It reports whether there was one.
func (b *Box) Delete(name string) bool {
	had := b.Receiver(name) != nil
	b.Receivers = slices.DeleteFunc(b.Receivers, func(r model.Receiver) bool { return r.Name == name })
	for i := range b.Notices {
		giveUp(&b.Notices[i], "the receiver was deleted", func(d model.Delivery) bool { return d.To == name })
	}
	return had
}

func giveUp(n *model.Notice, why string, which func(model.Delivery) bool) {
	for i, d := range n.Deliveries {
		if !d.Over && which(d) {
			n.Deliveries[i].Over, n.Deliveries[i].Claimed, n.Deliveries[i].Error = true, "", why
		}
	}
}

// Has reports whether a message is on record.
func (b *Box) Has(id string) bool {
	return slices.ContainsFunc(b.Notices, func(n model.Notice) bool { return n.ID == id })
}

// Add has a message go to every receiver that wants its type, unless it is on record.
func (b *Box) Add(n model.Notice) bool {
	if b.Has(n.ID) {
		return false
	}
	n.Deliveries = nil
	for _, r := range b.Receivers {
		if len(r.Events) == 0 || slices.Contains(r.Events, n.Type) {
			n.Deliveries = append(n.Deliveries, model.Delivery{To: r.Name})
		}
	}
	b.Notices = append(b.Notices, n)
	b.bound()
	return true
}

// bound gives up the oldest messages where too many wait, and forgets the oldest of each class.
// Troubles must not displace the messages about upgrades, which would then be made again.
func (b *Box) bound() {
	waiting := 0
	for i := len(b.Notices) - 1; i >= 0; i-- {
		if !slices.ContainsFunc(b.Notices[i].Deliveries, func(d model.Delivery) bool { return !d.Over }) {
			continue
		}
		if waiting++; waiting > waitingMost {
			giveUp(&b.Notices[i], "too many newer messages wait", func(model.Delivery) bool { return true })
		}
	}
	left := map[bool]int{} // by whether they are about a trouble
	for _, n := range b.Notices {
		left[n.About.Trouble != ""]++
	}
	b.Notices = slices.DeleteFunc(b.Notices, func(n model.Notice) bool {
		left[n.About.Trouble != ""]--
		return left[n.About.Trouble != ""] >= kept
	})
}

// delivery is the one of a message to a receiver that is not over, or nil.
func (b *Box) delivery(id, to string) *model.Delivery {
	for i := range b.Notices {
		if b.Notices[i].ID != id {
			continue
		}
		for j, d := range b.Notices[i].Deliveries {
			if d.To == to && !d.Over {
				return &b.Notices[i].Deliveries[j]
			}
		}
	}
	return nil
}

// Attempt is one attempt of a member to send a message.
type Attempt struct {
	ID     string `json:"id"` // of the message
	To     string `json:"to"`
	Number int    `json:"number"` // from 1 on
	Member string `json:"member"`
}

// Claim begins an attempt, if it is the next one.
func (b *Box) Claim(a Attempt, at string) bool {
	d := b.delivery(a.ID, a.To)
	if d == nil || d.Attempts != a.Number-1 {
		return false
	}
	d.Attempts, d.Claimed, d.At = a.Number, a.Member, at
	return true
}

// End is how an attempt has ended, if nobody has begun another since: with an error it failed,
// and is the last one or not.
func (b *Box) End(a Attempt, at, why string, last bool) bool {
	d := b.delivery(a.ID, a.To)
	if d == nil || d.Attempts != a.Number || d.Claimed != a.Member {
		return false
	}
	d.Claimed, d.At, d.Error, d.Over = "", at, why, why == "" || last
	return true
}
