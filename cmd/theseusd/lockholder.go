package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// lockHolderTimeout is how long to wait for the lock's holder to respond or exit. It may still be starting,
// or may just have been killed.
const lockHolderTimeout = 10 * time.Second

// lockOrYield locks the data directory. It returns false and no error if a healthy daemon already holds it.
func lockOrYield(ctx context.Context, c config.Config, log *slog.Logger, lock func() error) (locked bool, err error) {
	err = lock()
	ctx, cancel := context.WithTimeout(ctx, lockHolderTimeout)
	defer cancel()
	for why := error(nil); ; err = lock() {
		held, is := errors.AsType[*binary.LockedError](err)
		if !is {
			return err == nil, err
		}
		unwell := askHealth(ctx, c)
		if unwell == nil {
			log.Info("another theseusd serves this data directory and is healthy; nothing to do", "pid", held.PID)
			return false, nil
		}
		if why == nil || ctx.Err() == nil { // an earlier error is more useful than the timeout
			why = unwell
		}
		if !sleep.For(ctx, lockHolderTimeout/100) {
			return false, fmt.Errorf("%w, which does not report healthy at this process's listen address; stop it first, or start this one with its own --data-dir: %w", held, why)
		}
	}
}

func askHealth(ctx context.Context, c config.Config) error {
	ca, err := os.ReadFile(filepath.Join(c.DataDir, "tls", "ca.pem"))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+localAddress(c.Listen)+"/healthz", nil)
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		RootCAs: roots, NextProtos: []string{pki.ProtocolCluster, "http/1.1"}}}}
	answer, err := client.Do(r)
	if err != nil {
		return err
	}
	answer.Body.Close()
	if err := checkCertOwner(c.DataDir, answer.TLS.PeerCertificates[0]); err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("/healthz returned %s", answer.Status)
	}
	return nil
}

// checkCertOwner returns an error unless the certificate belongs to the member that owns dir.
func checkCertOwner(dir string, shown *x509.Certificate) error {
	raw, err := os.ReadFile(filepath.Join(dir, "tls", "server.pem"))
	if err != nil {
		return err
	}
	block, _ := pem.Decode(raw)
	if block == nil {
		return errors.New("read the certificate of the API: it is damaged")
	}
	own, err := x509.ParseCertificate(block.Bytes)
	if err == nil && !bytes.Equal(own.RawSubjectPublicKeyInfo, shown.RawSubjectPublicKeyInfo) { // a renewed certificate has the same key
		err = errors.New("another member answers at that address")
	}
	return err
}

// localAddress returns the address at which this host can dial a listen address.
func localAddress(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return listen
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}
