package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/internal/text/textfile"
)

// certFiles names the PEM files of a certificate chain and its private key.
type certFiles struct {
	Cert, Key string
	Host      string // the host that clients connect to; the certificate must cover it
}

// timeError marks a certificate whose only problem is its validity period.
type timeError struct{ error }

// Check validates the files, ignoring the validity period.
func (f certFiles) Check() error {
	if f.Cert == "" {
		return nil
	}
	_, err := f.read()
	return err
}

func (f certFiles) read() (*tls.Certificate, error) {
	if err := f.checkKeyMode(); err != nil {
		return nil, fmt.Errorf("read --api-key %s: %w", f.Key, err)
	}
	pair, err := f.load()
	if err != nil {
		return nil, fmt.Errorf("read --api-cert %s with --api-key %s: %w", f.Cert, f.Key, err)
	}
	if err := checkServerCert(pair.Leaf, f.Host); err != nil {
		return nil, fmt.Errorf("read --api-cert %s: %w", f.Cert, err)
	}
	return &pair, nil
}

func (f certFiles) load() (tls.Certificate, error) {
	cert, err := textfile.ReadArmored(f.Cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadArmored(f.Key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// checkKeyMode fails if users other than the owner and group can access the key.
func (f certFiles) checkKeyMode() error {
	info, err := os.Stat(f.Key)
	if err == nil && info.Mode().Perm()&0o007 != 0 {
		return fmt.Errorf("every user of this host can access it: run `chmod o= %s`, "+
			"and replace the key if it may have been exposed", shellword.Quote(f.Key))
	}
	return err
}

// checkServerCert fails if c is not a valid server certificate for host.
func checkServerCert(c *x509.Certificate, host string) error {
	if uses := c.ExtKeyUsage; len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageServerAuth) && !slices.Contains(uses, x509.ExtKeyUsageAny) {
		return errors.New("it is not a server certificate: its extended key usage lacks serverAuth")
	}
	if c.VerifyHostname(host) == nil {
		return nil
	}
	named := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		named = append(named, ip.String())
	}
	return fmt.Errorf("the certificate does not name %s, by which clients reach this member: it names %s. Get a certificate for this member's address, or set --advertise to a name in the certificate",
		host, strings.Join(named, ", "))
}

// checkValidity fails if clients would refuse c now.
func (f certFiles) checkValidity(c *x509.Certificate, now time.Time) error {
	switch {
	case now.After(c.NotAfter):
		return timeError{fmt.Errorf("read --api-cert %s: it expired at %s: clients refuse it", f.Cert, stamp(c.NotAfter))}
	case now.Before(c.NotBefore):
		return timeError{fmt.Errorf("read --api-cert %s: it is not valid before %s, and this host's clock reads %s", f.Cert, stamp(c.NotBefore), stamp(now))}
	}
	return nil
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Secrets returns the paths that a package's programs must not read. A symlink's target directory often holds
// older keys too.
func (f certFiles) Secrets() []string {
	if f.Key == "" {
		return nil
	}
	all := []string{f.Key}
	if to, err := os.Readlink(f.Key); err == nil {
		if !filepath.IsAbs(to) {
			to = filepath.Join(filepath.Dir(f.Key), to)
		}
		all = append(all, filepath.Dir(to))
	}
	return all
}
