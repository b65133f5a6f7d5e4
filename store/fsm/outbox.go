package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
)

// This file holds the replicated state of outgoing notifications: which exist, which member is
// sending one, and which were delivered. It is a single record, changed by log commands, so each
// leader knows what its predecessor sent.

const (
	// ReceiversMost is the maximum number of receivers.
	ReceiversMost    = 32
	outboxMaxPending = 100 // undelivered messages; beyond this the oldest are abandoned
	outboxKept       = 200 // messages retained to detect duplicates: this many about upgrades, and as many about troubles
)

// OutboxRecord is the outbox record.
type OutboxRecord struct {
	Receivers []model.Receiver `json:"receivers,omitempty"` // sorted by name
	Notices   []model.Notice   `json:"notices,omitempty"`   // oldest first
}

// Receiver returns the receiver with that name, or nil.
func (b *OutboxRecord) Receiver(name string) *model.Receiver {
	i := slices.IndexFunc(b.Receivers, func(r model.Receiver) bool { return r.Name == name })
	if i < 0 {
		return nil
	}
	return &b.Receivers[i]
}

// Put adds a receiver, or replaces the one with the same name and keeps its pending messages. It returns
// false if there are too many receivers.
func (b *OutboxRecord) Put(r model.Receiver) bool {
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

// Delete removes a receiver and abandons its pending messages. It reports whether the receiver existed.
func (b *OutboxRecord) Delete(name string) bool {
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

// Has reports whether a message with that ID exists.
func (b *OutboxRecord) Has(id string) bool {
	return slices.ContainsFunc(b.Notices, func(n model.Notice) bool { return n.ID == id })
}

// Add queues a message for every receiver that subscribes to its type. It returns false for a duplicate ID.
func (b *OutboxRecord) Add(n model.Notice) bool {
	if b.Has(n.ID) {
		return false
	}
	n.Deliveries = b.deliveriesOf(n.Type)
	if n.Type == model.NoticeApproval && n.Deliveries == nil {
		// The receivers may have been set before this type existed, and somebody must learn that production waits.
		n.Deliveries = b.deliveriesOf(model.NoticePatchNeedsOperator, model.NoticeWaiting)
	}
	b.Notices = append(b.Notices, n)
	b.trim()
	return true
}

func (b *OutboxRecord) deliveriesOf(types ...string) (all []model.Delivery) {
	for _, r := range b.Receivers {
		subscribes := slices.ContainsFunc(r.Events, func(event string) bool { return slices.Contains(types, event) })
		if len(r.Events) == 0 || subscribes {
			all = append(all, model.Delivery{To: r.Name})
		}
	}
	return all
}

// trim abandons the oldest pending messages if there are more than outboxMaxPending. It also deletes the oldest
// messages of each class, upgrades or troubles, that exceeds kept. The classes are counted separately because
// a deleted message about an upgrade would be sent again.
func (b *OutboxRecord) trim() {
	waiting := 0
	for i := len(b.Notices) - 1; i >= 0; i-- {
		if !slices.ContainsFunc(b.Notices[i].Deliveries, func(d model.Delivery) bool { return !d.Over }) {
			continue
		}
		if waiting++; waiting > outboxMaxPending {
			giveUp(&b.Notices[i], "too many newer messages wait", func(model.Delivery) bool { return true })
		}
	}
	left := map[bool]int{} // keyed by whether the message is about a trouble
	for _, n := range b.Notices {
		left[n.About.Trouble != ""]++
	}
	b.Notices = slices.DeleteFunc(b.Notices, func(n model.Notice) bool {
		left[n.About.Trouble != ""]--
		return left[n.About.Trouble != ""] >= outboxKept
	})
}

// delivery returns the pending delivery of a message to a receiver, or nil.
func (b *OutboxRecord) delivery(id, to string) *model.Delivery {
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

// SendAttempt is one attempt of a member to send a message.
type SendAttempt struct {
	ID     string `json:"id"` // of the message
	To     string `json:"to"`
	Number int    `json:"number"` // starts at 1
	Member string `json:"member"`
}

// Claim begins an attempt. It returns false unless that is the next attempt of a pending delivery.
func (b *OutboxRecord) Claim(a SendAttempt, at string) bool {
	d := b.delivery(a.ID, a.To)
	if d == nil || d.Attempts != a.Number-1 {
		return false
	}
	d.Attempts, d.Claimed, d.At = a.Number, a.Member, at
	return true
}

// End records the result of an attempt. why is the error, or "" on success, and last means that there is no
// retry. It returns false if the attempt is not the current one.
func (b *OutboxRecord) End(a SendAttempt, at, why string, last bool) bool {
	d := b.delivery(a.ID, a.To)
	if d == nil || d.Attempts != a.Number || d.Claimed != a.Member {
		return false
	}
	d.Claimed, d.At, d.Error, d.Over = "", at, why, why == "" || last
	return true
}
