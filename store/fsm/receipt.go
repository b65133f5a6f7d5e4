package fsm

import (
	"bytes"
	"strings"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/target"
)

// OpReceiptPut adds the receipt of an upgrade.
const OpReceiptPut Op = "receipt.put"

// ReceiptPut adds a receipt, unless another was added in the meantime: each receipt holds its predecessor's
// digest.
type ReceiptPut struct {
	Number  int                 `json:"number"`
	Upgrade string              `json:"upgrade"` // id of the run
	Outcome model.Outcome       `json:"outcome"`
	Receipt model.SignedReceipt `json:"receipt"`

	// These fields exist from EstateLevel on.
	Packed string `json:"packed,omitempty" level:"9"` // the payload of Receipt; see evidence.Pack
	// Idle is true if the run has changed nothing, so the receipt is not kept as evidence.
	Idle bool `json:"idle,omitempty" level:"9"`
}

// receiptsKept is the number of recent receipts. The oldest are evicted, and stay only in the evidence.
const receiptsKept = 100

func putReceipt(e entry, c ReceiptPut) error {
	last, _, err := lastReceipt(e.tx)
	if err != nil {
		return err
	}
	if c.Number != last.Number+1 {
		return ErrConflict
	}
	if err := e.writeEvidence(func(w *evidenceWriter) error { return w.keepReceipt(c) }); err != nil {
		return err
	}
	if err := put(e.tx, bucketReceipts, sequence(uint64(c.Number)), c); err != nil || c.Number <= receiptsKept {
		return err
	}
	return e.tx.Bucket(bucketReceipts).Delete(sequence(uint64(c.Number - receiptsKept)))
}

func (w *evidenceWriter) keepReceipt(c ReceiptPut) error {
	cas, err := Authorities(NewView(w.tx))
	if err != nil || c.Idle {
		return err
	}
	r := evidence.Receipt{Number: c.Number, Outcome: c.Outcome, Signed: c.Receipt, Packed: c.Packed, CA: string(cas.Current.Cert)}
	return w.log(evidence.ReceiptSubject+c.Upgrade, evidence.Record{Receipt: &r})
}

// keepEarlierReceipts begins the evidence with the receipts of earlier protocol levels.
func (w *evidenceWriter) keepEarlierReceipts() error {
	all, err := list[ReceiptPut](w.tx, bucketReceipts)
	for _, c := range all {
		if err := w.keepReceipt(c); err != nil {
			return err
		}
	}
	return err
}

func lastReceipt(tx *bolt.Tx) (r ReceiptPut, ok bool, err error) {
	key, raw := tx.Bucket(bucketReceipts).Cursor().Last()
	if key == nil {
		return r, false, nil
	}
	return r, true, decodeRecord(bucketReceipts, key, raw, &r)
}

func (c ReceiptPut) unpacked() (_ ReceiptPut, err error) {
	c.Receipt, err = evidence.Unpack(c.Receipt, c.Packed)
	c.Packed = ""
	return c, err
}

// LastReceipt returns the newest receipt. ok is false if there is none.
func (p Past) LastReceipt() (r ReceiptPut, ok bool, err error) {
	if r, ok, err = lastReceipt(p.tx); err == nil {
		r, err = r.unpacked()
	}
	return r, ok, err
}

// Receipt returns the newest receipt of a run, or ErrNotFound.
func (p Past) Receipt(run string) (ReceiptPut, error) {
	c := p.tx.Bucket(bucketReceipts).Cursor()
	for key, raw := c.Last(); key != nil; key, raw = c.Prev() {
		if !bytes.Contains(raw, []byte(run)) {
			continue
		}
		var r ReceiptPut
		if err := decodeRecord(bucketReceipts, key, raw, &r); err != nil {
			return r, err
		}
		if r.Upgrade == run {
			return r.unpacked()
		}
	}
	kept, err := p.keptReceipt(run)
	if err != nil {
		return ReceiptPut{}, err
	}
	return ReceiptPut{Number: kept.Number, Upgrade: run, Outcome: kept.Outcome, Receipt: kept.Signed, Packed: kept.Packed}.unpacked()
}

// ReceiptCA returns the CA (PEM) from the time of a run's receipt, or ErrNotFound if the evidence has no such receipt.
func (p Past) ReceiptCA(run string) (string, error) {
	kept, err := p.keptReceipt(run)
	return kept.CA, err
}

// EachReceipt visits the kept receipts that were added at or after a time, newest first.
func (p Past) EachReceipt(since string, visit func(model.SignedReceipt) error) error {
	c := p.tx.Bucket(bucketEvidence).Cursor()
	for key, raw := c.Last(); key != nil; key, raw = c.Prev() {
		at, subject := evidence.SplitKey(key)
		if !strings.HasPrefix(subject, evidence.ReceiptSubject) {
			continue
		}
		if at < since {
			return nil
		}
		var kept evidence.Receipt
		if err := decodeRecord(bucketEvidence, key, raw, &evidence.Record{Receipt: &kept}); err != nil {
			return err
		}
		whole, err := evidence.Unpack(kept.Signed, kept.Packed)
		if err != nil {
			return err
		}
		if err := visit(whole); err != nil {
			return err
		}
	}
	return nil
}

// KeptRun returns the whole ID of the newest run that has a kept receipt and this short ID, or else "".
func (p Past) KeptRun(short string) string {
	c := p.tx.Bucket(bucketEvidence).Cursor()
	for key, _ := c.Last(); key != nil; key, _ = c.Prev() {
		if _, run, found := strings.Cut(string(key), "/"+evidence.ReceiptSubject); found && target.Short(run) == short {
			return run
		}
	}
	return ""
}

func (p Past) keptReceipt(run string) (kept evidence.Receipt, err error) {
	suffix := []byte("/" + evidence.ReceiptSubject + run)
	c := p.tx.Bucket(bucketEvidence).Cursor()
	for key, raw := c.Last(); key != nil; key, raw = c.Prev() {
		if bytes.HasSuffix(key, suffix) {
			err = decodeRecord(bucketEvidence, key, raw, &evidence.Record{Receipt: &kept})
			return kept, err
		}
	}
	return kept, ErrNotFound
}
