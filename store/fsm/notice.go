package fsm

import "github.com/theseusd/theseus/model"

// Commands for notifications. See store/fsm.
const (
	OpReceiverPut    Op = "receiver.put"
	OpReceiverDelete Op = "receiver.delete"
	OpNoticePut      Op = "notice.put"
	OpNoticeClaim    Op = "notice.claim"
	OpNoticeEnd      Op = "notice.end"
)

// ReceiverPut adds or replaces a receiver. It is a compare-and-set on the receiver's key, so that two
// concurrent requests cannot both create one.
type ReceiverPut struct {
	Receiver model.Receiver `json:"receiver"`
	Was      string         `json:"was,omitempty"` // KeyDigest of the stored receiver's key
}

// KeyDigest returns the digest of a receiver's key, or "" if there is no key.
func KeyDigest(secret string) string {
	if secret == "" {
		return ""
	}
	return EntryDigest([]byte(secret))
}

func putReceiver(e entry, c ReceiverPut) error {
	if c.Receiver.Name == "" {
		return ErrInvalid
	}
	box, err := Past{NewView(e.tx)}.Outbox()
	if err != nil {
		return err
	}
	was := ""
	if r := box.Receiver(c.Receiver.Name); r != nil {
		was = KeyDigest(r.Secret)
	}
	if was != c.Was {
		return ErrExists
	}
	if err := e.changeOutbox(ErrConflict, func(b *OutboxRecord) bool { return b.Put(c.Receiver) }); err != nil {
		return err
	}
	return closeGap(e, model.GapReceiver, c.Receiver.Name)
}

// ReceiverDelete deletes a receiver.
type ReceiverDelete struct {
	Name string `json:"name"`
}

// NoticePut queues a notification unless it is already recorded. The proposer cannot set its delivery state.
type NoticePut struct {
	Notice model.Notice `json:"notice"`
}

// NoticeEnd records the result of a delivery attempt.
type NoticeEnd struct {
	SendAttempt
	Error string `json:"error,omitempty"` // "" if delivered
	Last  bool   `json:"last,omitempty"`  // no more retries
}

func noticeOps() map[Op]op {
	return map[Op]op{
		OpReceiverPut: with(putReceiver, ReceiverPut{Receiver: model.Receiver{Name: "sample"}}).from(6),
		OpReceiverDelete: with(func(e entry, c ReceiverDelete) error {
			return e.changeOutbox(ErrNotFound, func(b *OutboxRecord) bool { return b.Delete(c.Name) })
		}, ReceiverDelete{Name: "sample"}).from(6),
		OpNoticePut: with(func(e entry, c NoticePut) error {
			c.Notice.At = e.at
			return e.changeOutbox(ErrExists, func(b *OutboxRecord) bool { return b.Add(c.Notice) })
		}, NoticePut{Notice: model.Notice{ID: "sample"}}).from(6),
		OpNoticeClaim: with(func(e entry, c SendAttempt) error {
			return e.changeOutbox(ErrConflict, func(b *OutboxRecord) bool { return b.Claim(c, e.at) })
		}, SendAttempt{ID: "sample"}).from(6),
		OpNoticeEnd: with(func(e entry, c NoticeEnd) error {
			return e.changeOutbox(ErrConflict, func(b *OutboxRecord) bool { return b.End(c.SendAttempt, e.at, c.Error, c.Last) })
		}, NoticeEnd{SendAttempt: SendAttempt{ID: "sample"}}).from(6),
	}
}

var keyOutbox = []byte("outbox")

// changeOutbox applies change to the outbox and stores the result. If change returns false, nothing is stored
// and changeOutbox returns the error passed as no.
func (e entry) changeOutbox(no error, change func(*OutboxRecord) bool) error {
	b, _, err := get[OutboxRecord](e.tx, bucketRecords, keyOutbox)
	if err != nil {
		return err
	}
	if !change(&b) {
		return no
	}
	return e.put(bucketRecords, keyOutbox, b)
}

// Outbox returns the receivers, with their secrets, and the newest notifications.
func (p Past) Outbox() (OutboxRecord, error) {
	b, _, err := get[OutboxRecord](p.tx, bucketRecords, keyOutbox)
	return b, err
}
