package rabbitmq

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
)

func TestIsFull(t *testing.T) {
	for reason, want := range map[string]bool{
		"NOT_ALLOWED - access to vhost '/' refused for user 'guest': connection limit (0) is reached":                true,
		"NOT_ALLOWED - Connection refused for user 'guest': user connection limit (1) is reached":                    true,
		"NOT_ALLOWED - number of channels opened for user 'a' (1) has reached the maximum allowed user limit of (1)": true,
		"NOT_ALLOWED - access to vhost '/' refused for user 'guest'":                                                 false,
	} {
		if got := isFull(explain(&amqp.Error{Code: amqp.NotAllowed, Reason: reason, Server: true})); got != want {
			t.Errorf("%s: got %v", reason, got)
		}
	}
}
