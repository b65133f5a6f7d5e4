package fsm

import bolt "go.etcd.io/bbolt"

// Rehearsal applies commands to a copy of the records in one transaction, which is rolled back. It shows
// their effect without disk writes.
type Rehearsal struct {
	tx    *bolt.Tx
	table Table
	index uint64
}

// Rehearse begins a rehearsal in tx, which is to be rolled back.
func (t Table) Rehearse(tx *bolt.Tx) *Rehearsal {
	return &Rehearsal{tx: tx, table: t, index: PositionIn(tx).Index}
}

// Apply applies one command. It returns the error in the command's answer, or an internal failure.
func (r *Rehearsal) Apply(c Command) error {
	r.index++
	a, err := r.table.apply(entry{tx: r.tx, index: r.index, rehearsal: true}, c.Encode())
	if err != nil {
		return err
	}
	return a.Err()
}

// View returns a view of the current records, which also reflects later commands.
func (r *Rehearsal) View() *View { return NewView(r.tx) }
