package fsm

// Viewer runs a function in a read transaction, as a store does.
type Viewer interface {
	View(func(*View) error) error
}

// Read returns the result of one read, in a transaction of its own.
func Read[T any](records Viewer, read func(*View) (T, error)) (result T, err error) {
	err = records.View(func(v *View) (err error) {
		result, err = read(v)
		return err
	})
	return result, err
}

// Find is like Read for a read that takes a key.
func Find[K, T any](records Viewer, find func(*View, K) (T, error), key K) (T, error) {
	return Read(records, func(v *View) (T, error) { return find(v, key) })
}
