package setup

import (
	"strings"
	"testing"
)

func TestExplainJoin(t *testing.T) {
	const both = "`firewall-cmd --permanent --add-port=8092-8093/tcp && firewall-cmd --reload`"
	for name, c := range map[string]struct{ log, want string }{
		"rejected": {`level=WARN msg="a join request failed" member=a error="n2 cannot be reached: dial tcp 10.0.0.2:8093: connect: no route to host"` +
			"\nlevel=INFO msg=other", "no route to host. If 10.0.0.2 has a firewall, run there " + both},
		"dropped, in JSON": {`{"msg":"waiting for the member at the join URL","url":"x","error":"Post \"https://n1:9000/join\": i/o timeout"}`,
			"If n1 has a firewall, run there `firewall-cmd --permanent --add-port=9000/tcp"},
		"IPv6": {`msg="a join request failed" error="dial tcp [2001:db8::2]:8093: i/o timeout"`, "If 2001:db8::2 has a firewall"},
	} {
		if got := explainJoin(c.log); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q in it", name, got, c.want)
		}
	}
	if got := explainJoin(`msg="a join request failed" error="the cluster has no leader"`); got != "the cluster has no leader" {
		t.Errorf("another cause: got %q", got)
	}
	if got := explainJoin(`msg="something else" error="dial tcp n1:8093: i/o timeout"`); got != "" {
		t.Errorf("another warning: got %q", got)
	}
}
