package notify

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// Webhooks follow standardwebhooks.com, so that existing libraries can verify them.

const (
	secretPrefix = "whsec_"
	secretBytes  = 32
)

// NewSecret returns a new key for signing webhook requests.
func NewSecret() string {
	key := make([]byte, secretBytes)
	rand.Read(key) // it never fails
	return secretPrefix + base64.StdEncoding.EncodeToString(key)
}

func keyOf(secret string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, secretPrefix))
	if err != nil || len(key) < 24 || len(key) > 64 {
		return nil, errors.New("secret: expected 24 to 64 bytes as base64, with the prefix whsec_")
	}
	return key, nil
}

// webhookBody is the JSON body of a webhook request.
type webhookBody struct {
	Type      string `json:"type"`
	Timestamp string `json:"timestamp"`
	Data      data   `json:"data"`
}

type data struct {
	Text string `json:"text"`
	model.NoticeData
	NeedsOperator bool `json:"needsOperator"` // also if it is false
}

func callWebhook(x *exchange, address string, key []byte, n model.Notice) error {
	body, err := json.Marshal(webhookBody{Type: n.Type, Timestamp: n.At, Data: data{n.Text, n.About, n.About.NeedsOperator}})
	if err != nil {
		return err
	}
	now := strconv.FormatInt(time.Now().Unix(), 10)
	_, err = x.post(address, http.Header{"Webhook-Id": {n.ID}, "Webhook-Timestamp": {now}, "Webhook-Signature": {signature(key, n.ID, now, body)}}, body)
	return err
}

func signature(key []byte, id, at string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", id, at, body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
