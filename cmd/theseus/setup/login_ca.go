package setup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// authority returns the cluster's CA in PEM, or nil for the system's CAs. An unknown CA must match the given
// fingerprint or be confirmed by the user.
func (l *LoginFlow) authority(c *cobra.Command) ([]byte, error) {
	if l.print == "" {
		if named, err := l.CACert(); err != nil || named != nil {
			return named, err
		}
	}
	shown, err := client.ShownCA(c.Context(), l.Endpoint)
	if err != nil {
		return nil, err
	}
	if shown == nil {
		if l.print != "" {
			return nil, cli.Usage(c, fmt.Errorf("ca-fingerprint: %s is trusted through this machine's CAs and presents no other CA to compare with the fingerprint: omit the flag", l.Endpoint))
		}
		return nil, nil
	}
	is, found := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: shown.Raw}), client.Fingerprint(shown)
	if l.print != "" {
		if l.print != found {
			return nil, model.Problemf(model.Refused, "%s has the CA %s, which does not match --ca-fingerprint: nothing was sent", l.Endpoint, asOpenSSL(found))
		}
		return is, nil
	}
	if known := l.Book.Of(l.Endpoint); known != nil && known.CA != "" {
		if bytes.Contains([]byte(known.CA), bytes.TrimSpace(is)) {
			return []byte(known.CA), nil
		}
		return nil, model.Problemf(model.Refused, "%s has a different CA than at the last login (new fingerprint %s): the connection may be intercepted. If the CA was replaced, give --ca-fingerprint", l.Endpoint, asOpenSSL(found))
	}
	if !l.InTerminal {
		return nil, cli.Usage(c, fmt.Errorf("the CA of %s is not known here: give --ca-fingerprint, or --ca-cert with tls/ca.pem of a member", l.Endpoint))
	}
	l.Tell(nil, "%s has a CA that is not known here:", l.Endpoint)
	l.Tell(nil, "%s", asOpenSSL(found))
	l.Tell(nil, "On a member, `openssl x509 -noout -fingerprint -sha256 -in DATA-DIR/tls/ca.pem` prints the same line if it is the right one.")
	if yes, err := l.AskYes(c.Context(), "Trust it from now on?"); err != nil || !yes {
		return nil, cmp.Or(err, errUntrusted)
	}
	return is, nil
}

// asOpenSSL formats a fingerprint as openssl prints it.
func asOpenSSL(print string) string {
	var pairs []string
	for pair := range slices.Chunk([]byte(strings.ToUpper(print)), 2) {
		pairs = append(pairs, string(pair))
	}
	return "sha256 Fingerprint=" + strings.Join(pairs, ":")
}

// fingerprint parses a fingerprint, with or without openssl's prefix and colons.
func fingerprint(text string) (string, error) {
	value := text[strings.LastIndex(text, "=")+1:]
	value = strings.NewReplacer(":", "", " ", "").Replace(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(value)), "sha256:"))
	if raw, err := hex.DecodeString(value); err != nil || len(raw) != sha256.Size {
		return "", fmt.Errorf("ca-fingerprint %q: expected a SHA-256, %d hexadecimal digits", text, 2*sha256.Size)
	}
	return value, nil
}
