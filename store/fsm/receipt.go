package fsm

import "github.com/theseusd/theseus/model"

// OpReceiptPut adds the receipt of an upgrade.
const OpReceiptPut Op = "receipt.put"

// ReceiptPut adds a receipt, unless another was added in the meantime: each receipt holds its predecessor's
// digest.
type ReceiptPut struct {
	Number  int                 `json:"number"`
	Upgrade string              `json:"upgrade"` // id of the run
	Outcome model.Outcome       `json:"outcome"`
	Receipt model.SignedReceipt `json:"receipt"`
}

// receiptsKept is the number of receipts kept. The oldest are evicted.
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

// LastReceipt returns the newest receipt. ok is false if there is none.
func (p Past) LastReceipt() (r ReceiptPut, ok bool, err error) {
	key, raw := p.tx.Bucket(bucketReceipts).Cursor().Last()
	if key == nil {
		return r, false, nil
	}
	return r, true, decodeRecord(bucketReceipts, key, raw, &r)
}

// Receipt returns the newest receipt of a run, or ErrNotFound.
func (p Past) Receipt(run string) (r ReceiptPut, err error) {
	c := p.tx.Bucket(bucketReceipts).Cursor()
	for key, raw := c.Last(); key != nil; key, raw = c.Prev() {
		if err := decodeRecord(bucketReceipts, key, raw, &r); err != nil || r.Upgrade == run {
			return r, err
		}
	}
	return ReceiptPut{}, ErrNotFound
}
