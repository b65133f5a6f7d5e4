package migrate

import (
	"crypto/rand"
	"crypto/sha256"
	"sync"

	"github.com/theseusd/theseus/model"
)

// passes holds the temporary API credentials of the migrations running on this member, with their
// permissions.
type passes struct {
	mu     sync.Mutex                       // guards issued
	issued map[[sha256.Size]byte]model.Pass // by the digest of their secret
}

// issue creates a pass that is valid on this member until revoke is called.
func (p *passes) issue(pass model.Pass) (secret string, revoke func()) {
	secret = rand.Text()
	key := sha256.Sum256([]byte(secret))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.issued == nil {
		p.issued = map[[sha256.Size]byte]model.Pass{}
	}
	p.issued[key] = pass
	return secret, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.issued, key)
	}
}

// Pass returns the permissions of the running migration with this secret. The API calls it for each request.
func (r *Runner) Pass(secret string) (model.Pass, bool) {
	r.passes.mu.Lock()
	defer r.passes.mu.Unlock()
	pass, good := r.passes.issued[sha256.Sum256([]byte(secret))]
	return pass, good
}
