package pki

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// The code in join*.go exchanges a join token for a cluster certificate.
//
// The token includes the fingerprint of the cluster's CA, so the joiner reveals its secret only to
// that cluster. With the certificate, the joiner can ask the members to add it; see
// cluster/membership_enrol.go for the other side.

// joinPath is the API path for a JoinRequest.
const joinPath = "/api/v3/system/consensus/enroll"

const (
	enrolTimeout    = time.Minute            // covers the startup of the member at the join URL
	enrolPause      = 500 * time.Millisecond // between attempts
	joinAnswerLimit = 1 << 20                // bytes
)

// Enrol sends r to the API at the invitation's URL, after verifying that the server belongs to the token's
// cluster.
func Enrol(ctx context.Context, j Invitation, r JoinRequest, log *slog.Logger) (JoinAnswer, error) {
	fingerprint, _, err := SplitJoinToken(j.Token)
	if err != nil {
		return JoinAnswer{}, fmt.Errorf("join %s: %w", j.URL, err)
	}
	to, err := url.JoinPath(j.URL, joinPath)
	if err != nil {
		return JoinAnswer{}, fmt.Errorf("join %s: %w", j.URL, err)
	}
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{
		MinVersion:         tls.VersionTLS12,
		NextProtos:         []string{ProtocolCluster, "http/1.1"},
		InsecureSkipVerify: true, // VerifyConnection checks the CA's fingerprint instead
		VerifyConnection:   func(s tls.ConnectionState) error { return verify(s.PeerCertificates, fingerprint) },
	}}}
	defer client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, enrolTimeout)
	defer cancel()
	for {
		answer, err := postJoin(ctx, client, to, r)
		if err == nil {
			return answer, check(answer, r.ID, fingerprint)
		}
		if !joinRetryable(err) {
			return JoinAnswer{}, fmt.Errorf("join %s: %w", j.URL, err)
		}
		log.Warn("waiting for the member at the join URL", "url", j.URL, "error", err)
		if !sleep.For(ctx, enrolPause) {
			return JoinAnswer{}, fmt.Errorf("join %s: %w", j.URL, err)
		}
	}
}

var (
	errWrongCluster = errors.New("its certificate does not belong to the cluster of the join token")
	errClock        = errors.New("its certificate is not valid by the clock of this machine: compare the clocks of both machines, and set the one that is wrong")
)

// verify returns an error if the server must not be sent the token.
func verify(chain []*x509.Certificate, fingerprint string) error {
	err := verifyFingerprint(chain, fingerprint)
	var invalid x509.CertificateInvalidError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired: // also covers "not yet valid"
		return fmt.Errorf("%w (%s)", errClock, invalid.Detail)
	}
	return errWrongCluster
}

func joinRetryable(err error) bool {
	return !errors.Is(err, errWrongCluster) && !errors.Is(err, errClock) && !JoinRefused(err)
}

// JoinRefused reports whether err is a final refusal of the joiner. Retrying, even with another member, will not
// help.
func JoinRefused(err error) bool {
	kind := model.KindOf(err)
	return kind != "" && kind != model.Unavailable
}

func postJoin(ctx context.Context, client *http.Client, to string, r JoinRequest) (answer JoinAnswer, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		return answer, err
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return answer, err
	}
	q.Header.Set("Content-Type", "application/json")
	got, err := client.Do(q)
	if err != nil {
		return answer, err
	}
	defer got.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(got.Body, joinAnswerLimit))
	if err != nil {
		return answer, err
	}
	if got.StatusCode != http.StatusOK {
		return answer, joinRefusal(got.StatusCode, raw)
	}
	return answer, json.Unmarshal(raw, &answer)
}

// joinRefusal converts an API error response to a Problem: Unavailable if a retry may help, and JoinRefused
// otherwise.
func joinRefusal(status int, raw []byte) error {
	kind := model.Refused
	if status >= http.StatusInternalServerError || status == http.StatusTooManyRequests {
		kind = model.Unavailable
	}
	var e model.Error
	if err := json.Unmarshal(raw, &e); err != nil || len(e.Messages) == 0 {
		return model.Problemf(kind, "the server answered %d %s", status, http.StatusText(status))
	}
	return &model.Problem{Kind: kind, Messages: e.Messages}
}

// check returns an error unless an answer matches the token's CA and this member's ID.
func check(a JoinAnswer, id, fingerprint string) error {
	if got, err := Fingerprint([]byte(a.CA)); err != nil || got != fingerprint {
		return fmt.Errorf("join: read the CA in the response: %w", errWrongCluster)
	}
	if a.Certificate == "" && len(a.Peers) > 0 && !slices.ContainsFunc(a.Peers, func(p JoinPeer) bool { return p.Key == "" }) {
		return nil
	}
	cert, err := ParseCertificate([]byte(a.Certificate))
	if err != nil {
		return fmt.Errorf("join: read the certificate that was issued: %w", err)
	}
	if got, err := memberID(cert); err != nil || got != id || len(a.Peers) == 0 {
		return errors.New("join: the response has no certificate for this member, or lists no members")
	}
	return nil
}
