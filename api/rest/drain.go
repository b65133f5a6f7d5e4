package rest

import "sync"

// drain ends long-running requests when the server is about to restart.
type drain struct {
	mu   sync.Mutex // guards the fields below; held while the registered functions run
	on   bool
	ends map[*request]func()
}

// set starts or stops the drain. Starting it calls every registered function before returning.
func (d *drain) set(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.on = on
	if !on {
		return
	}
	for _, end := range d.ends {
		end()
	}
	clear(d.ends)
}

func (d *drain) isOn() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.on
}

// add registers end to be called once when the drain starts, or calls it now if it has.
func (d *drain) add(v *request, end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.on {
		end()
		return
	}
	d.ends[v] = end
}

// forget unregisters a finished request.
func (d *drain) forget(v *request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.ends, v)
}
