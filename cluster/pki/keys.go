package pki

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// Keys holds a member's certificates and private keys, stored in <data>/tls. Keys can be opened before the
// Node, so that the API serves while the rest of the member starts.
type Keys struct {
	Clock Clock // for checking and renewing certificates
	Known Known // looks up recorded keys; may be nil; set it before members connect

	dir string

	// mu guards the fields below and writes to the files.
	mu     sync.Mutex
	cas    []*x509.Certificate // trusted by API clients; the first one signs
	member *tls.Certificate    // for the member port
	server *tls.Certificate    // for the API; its chain ends with the CA
	served chan struct{}       // closed once there is a server certificate
	byKey  bool                // members authenticate by key, so the member certificate's expiry is ignored

	vouched map[string]string // public keys, by ID, that are not in the local records yet
}

// OpenKeys loads the certificates in a data directory, if there are any.
func OpenKeys(dataDir string) (*Keys, error) {
	k := &Keys{dir: filepath.Join(dataDir, "tls"), served: make(chan struct{})}
	if k.Used() { // the directory was synced before ca.pem was written
		return k, k.load()
	}
	if err := os.MkdirAll(k.dir, 0o755); err != nil {
		return nil, fmt.Errorf("open the member's keys: %w", err)
	}
	if err := durable.SyncDir(dataDir); err != nil {
		return nil, err
	}
	return k, k.load()
}

func (k *Keys) path(name string) string { return filepath.Join(k.dir, name) }

// CAFile returns the path of the CA bundle for API clients. The file may not exist yet.
func (k *Keys) CAFile() string { return k.path("ca.pem") }

// Used reports whether this member has ever been in a cluster, that is, whether CAFile exists.
func (k *Keys) Used() bool {
	_, err := os.Stat(k.CAFile())
	return err == nil
}

func (k *Keys) load() error {
	raw, err := os.ReadFile(k.path("ca.pem"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the cluster's CA: %w", err)
	}
	if k.cas, err = parseAll(raw); err != nil {
		return fmt.Errorf("read the cluster's CA %s: %w", k.path("ca.pem"), err)
	}
	if k.member, err = k.loadPair("member"); err != nil {
		return err
	}
	server, err := k.loadPair("server")
	if server != nil {
		k.serve(server)
	}
	return err
}

func (k *Keys) loadPair(name string) (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(k.path(name+".pem"), k.path(name+".key"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the %s certificate in %s: %w", name, k.dir, err)
	}
	return &pair, nil
}

// serve sets the API certificate. k.mu must be held, unless k is not shared yet.
func (k *Keys) serve(c *tls.Certificate) {
	if k.server == nil {
		close(k.served)
	}
	k.server = c
}

// ServerCertificate is the GetCertificate callback for the API. At a member's first start it waits for a
// certificate, until the handshake's context is done.
func (k *Keys) ServerCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if !k.Serving() && k.AwaitServing(hello.Context()) != nil {
		return nil, errors.New("this member has no certificate yet: it is starting")
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.server, nil
}

// Serving reports whether the API has a certificate.
func (k *Keys) Serving() bool {
	select {
	case <-k.served:
		return true
	default:
		return false
	}
}

// AwaitServing waits until the API has a certificate or ctx is done.
func (k *Keys) AwaitServing(ctx context.Context) error {
	select {
	case <-k.served:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// trust holds the roots and the certificate for connections between members.
type trust struct {
	roots  *x509.CertPool
	member tls.Certificate
}

func (k *Keys) trust() (trust, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.member == nil {
		return trust{}, errors.New("this member has no certificate of its cluster yet")
	}
	roots := x509.NewCertPool()
	for _, c := range k.cas {
		roots.AddCert(c)
	}
	return trust{roots: roots, member: *k.member}, nil
}

// key returns the named private key, creating it at first use. Renewals keep the key, so the key and
// certificate files always match.
func (k *Keys) key(name string) (*ecdsa.PrivateKey, error) {
	path := k.path(name + ".key")
	raw, err := os.ReadFile(path)
	if err == nil {
		key, err := decodeKey(raw)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		return key, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read a private key: %w", err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a private key: %w", err)
	}
	if raw, err = encodeKey(key); err != nil {
		return nil, err
	}
	return key, durable.WriteBytes(path, 0o600, raw)
}

// Request returns a PEM certificate request for this member's key.
func (k *Keys) Request(id string) ([]byte, error) {
	key, err := k.key("member")
	if err != nil {
		return nil, err
	}
	return request(key, memberSubject(id))
}

// MemberKey returns the public key of this member's certificate, or "".
func (k *Keys) MemberKey() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.member == nil {
		return ""
	}
	return publicKey(k.member.Leaf.RawSubjectPublicKeyInfo)
}

// Adopt stores the CA and the member certificate from an enrolment.
func (k *Keys) Adopt(caPEM, memberPEM []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := durable.WriteBytes(k.path("ca.pem"), 0o644, caPEM); err != nil {
		return err
	}
	if err := durable.WriteBytes(k.path("member.pem"), 0o644, memberPEM); err != nil {
		return err
	}
	return k.load()
}

// Renew issues certificates that are missing, mismatched or due for renewal. It is for clusters at protocol
// level 5, where the cluster record holds the CA's key. It is idempotent.
func (k *Keys) Renew(c model.Cluster, self model.Member, hosts []string, now time.Time) error {
	return k.issue(c, self, hosts, now, func(c *x509.Certificate) bool { return due(c, now) })
}

// Complete is like Renew, but issues only missing or mismatched certificates. Renewal waits until the clock
// has been compared with the other members'.
func (k *Keys) Complete(c model.Cluster, self model.Member, hosts []string) error {
	return k.issue(c, self, hosts, k.Clock.Now(), func(*x509.Certificate) bool { return false })
}

func (k *Keys) issue(c model.Cluster, self model.Member, hosts []string, now time.Time, due func(*x509.Certificate) bool) error {
	a, err := readAuthority(c.CACert, c.CAKey)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.cas) != 1 || !k.cas[0].Equal(a.cert) {
		if err := durable.WriteBytes(k.path("ca.pem"), 0o644, c.CACert); err != nil {
			return err
		}
		k.cas = []*x509.Certificate{a.cert}
	}
	if s := memberSubject(self.ID); !a.issuedFor(k.member, s) || due(k.member.Leaf) {
		member, err := k.reissue("member", a, s, now, k.member)
		if err != nil {
			return err
		}
		k.member = member
	}
	if s := serverSubject(self.Name, hosts); !a.issuedFor(k.server, s) || due(k.server.Leaf) {
		server, err := k.reissue("server", a, s, now, k.server)
		if err != nil {
			return err
		}
		k.serve(server)
	}
	return nil
}

// issuedFor reports whether the certificate c is signed by this authority and matches the subject s.
func (a authority) issuedFor(c *tls.Certificate, s subject) bool {
	return c != nil && c.Leaf.CheckSignatureFrom(a.cert) == nil && s.fits(c.Leaf)
}

// reissue writes a new certificate, followed by the CA's, and reads it back.
func (k *Keys) reissue(name string, a authority, s subject, now time.Time, last *tls.Certificate) (*tls.Certificate, error) {
	var before *x509.Certificate
	if last != nil && last.Leaf.CheckSignatureFrom(a.cert) == nil {
		before = last.Leaf
	}
	key, err := k.key(name)
	if err != nil {
		return nil, err
	}
	chain, err := a.issue(key.Public(), s, now, before)
	if err != nil {
		return nil, err
	}
	chain = append(chain, encodeCert(a.cert.Raw)...)
	if err := durable.WriteBytes(k.path(name+".pem"), 0o644, chain); err != nil {
		return nil, err
	}
	return k.loadPair(name)
}
