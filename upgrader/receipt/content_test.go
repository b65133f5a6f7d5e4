package receipt

import (
	"reflect"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestMemberOf_OnlyReleasedFields(t *testing.T) {
	work := &model.HostWork{LeftOut: []string{"kv"}, Withheld: []string{"kv"}, Sources: map[string]string{"libc6": "glibc"}, Failure: "no"}
	got := memberOf(model.Upgrade{}, model.Progress{Host: work}, "n1").Host
	if !reflect.DeepEqual(got, &model.HostWork{LeftOut: work.LeftOut}) {
		t.Errorf("the CLI of release 1.4 could not verify %+v", got)
	}
}
