package lossyfs

import "slices"

// change is an atomic directory change: one entry, or two for a rename.
type change []entry

type entry struct {
	place
	was, is *inode // nil if the name does not exist
}

type place struct {
	dir  *inode
	name string
}

// change applies a directory change, and records it as unsynced.
func (d *Disk) change(c ...entry) {
	for _, e := range c {
		e.set(e.is)
		if e.was != nil {
			e.was.links--
		}
		if e.is != nil {
			e.is.links++
			e.is.name = e.name
		}
	}
	d.changes = append(d.changes, (*change)(&c))
}

func (p place) set(i *inode) {
	if i == nil {
		delete(p.dir.names, p.name)
	} else {
		p.dir.names[p.name] = i
	}
}

// changesIn returns the changes that a sync of dir makes durable: its own, and the earlier ones that they
// depend on.
func (d *Disk) changesIn(dir *inode) (all []*change) {
	needed := map[place]bool{}
	for _, c := range slices.Backward(d.changes) {
		if slices.ContainsFunc(*c, func(e entry) bool { return e.dir == dir || needed[e.place] }) {
			all = append(all, c)
			for _, e := range *c {
				needed[e.place] = true
			}
		}
	}
	return all
}

func (d *Disk) syncNames(synced []*change) {
	if len(synced) > 0 {
		d.changes = slices.DeleteFunc(d.changes, func(c *change) bool { return slices.Contains(synced, c) })
	}
}

// loseNames undoes unsynced directory changes, keeping each with probability keep. Later changes to the same
// name are undone too.
func (d *Disk) loseNames(keep float64) {
	lost := map[place]bool{}
	var back []*change
	for _, c := range d.changes {
		if d.rng.Float64() >= keep || slices.ContainsFunc(*c, func(e entry) bool { return lost[e.place] }) {
			back = append(back, c)
			for _, e := range *c {
				lost[e.place] = true
			}
		}
	}
	for _, c := range slices.Backward(back) {
		for _, e := range *c {
			e.set(e.was)
		}
	}
	d.changes = nil
}
