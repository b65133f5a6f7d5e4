package etcd

import (
	"slices"
	"strings"
	"testing"
)

func TestReadGauges(t *testing.T) {
	all, err := readGauges(strings.NewReader(`# HELP etcd_server_is_learner It is 1
etcd_server_has_leader 1
etcd_server_is_leader 0
etcd_server_is_learner 11
etcd_network_active_peers{Local="a",Remote="b"} 1
etcd_network_active_peers{Local="a",Remote="c"} 0
etcd_network_active_peers{Local="\",Remote=\"x",Remote="d"} 1 1700000000
`))
	if err != nil {
		t.Fatal(err)
	}
	if !all.has("etcd_server_has_leader") || all.has("etcd_server_is_leader") || all.has("etcd_server_is_learner") {
		t.Errorf("got %q", all)
	}
	if got := all.labels("etcd_network_active_peers", "Remote"); !slices.Equal(got, []string{"b", "d"}) {
		t.Errorf("the peers are %q, want b and d", got)
	}
	if _, err := readGauges(strings.NewReader("<h1>Log in</h1>")); err == nil {
		t.Error("a web page has passed for metrics")
	}
}
