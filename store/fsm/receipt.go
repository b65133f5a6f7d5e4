package fsm

import "github.com/theseusd/theseus/model"

// OpReceiptPut adds the receipt of an upgrade.
const OpReceiptPut Op = "receipt.put"

// ReceiptPut is a receipt, if nobody has added one meanwhile: the next has the digest of it.
type ReceiptPut struct {
	Number  int                 `json:"number"`
	Upgrade string              `json:"upgrade"` // id of the run
	Outcome model.Outcome       `json:"outcome"`
	Receipt model.SignedReceipt `json:"receipt"`
}

// receiptsKept is how many there are at most: the oldest go first.
const receiptsKept = 100

func putReceipt(e entry, c ReceiptPut) error {
	last, _, err := Past{NewView(e.tx)}.LastReceipt()
	if err != nil {
		return err
	}
	if c.Number != last.Number+1 {
		return ErrConflict
	}
	if err := put(e.tx, bucketReceipts, sequence(uint64(c.Number)), c); err != nil || c.Number <= receiptsKept {
		return err
	}
	return e.tx.Bucket(bucketReceipts).Delete(sequence(uint64(c.Number - receiptsKept)))
}

// LastReceipt is the newest one; ok is false when there is none.
func (p Past) LastReceipt() (r ReceiptPut, ok bool, err error) {
	key, raw := p.tx.Bucket(bucketReceipts).Cursor().Last()
	if key == nil {
		return r, false, nil
	}
	return r, true, decodeRecord(bucketReceipts, key, raw, &r)
}

// Receipt is the newest receipt of a run, or ErrNotFound.
func (p Past) Receipt(run string) (r ReceiptPut, err error) {
	c := p.tx.Bucket(bucketReceipts).Cursor()
	for key, raw := c.Last(); key != nil; key, raw = c.Prev() {
		if err := decodeRecord(bucketReceipts, key, raw, &r); err != nil || r.Upgrade == run {
			return r, err
		}
	}
	return ReceiptPut{}, ErrNotFound
}
