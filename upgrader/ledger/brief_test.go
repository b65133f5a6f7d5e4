package ledger

import (
	"errors"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestByName_ReplacesMemberIDsInError(t *testing.T) {
	members := map[string]model.Member{"4ba6de53": {Name: "n1"}, "unnamed": {}}
	cause := errors.New("connection refused")
	err := ByName(fmt.Errorf("prove it: member 4ba6de53 does not answer: %w", cause), members)
	if err.Error() != "prove it: member n1 does not answer: connection refused" || !errors.Is(err, cause) {
		t.Errorf("got %v", err)
	}
	if ByName(nil, members) != nil || ByName(cause, members) != cause {
		t.Error("an error without member IDs was changed")
	}
}
