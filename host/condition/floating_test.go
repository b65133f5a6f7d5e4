package condition

import (
	"slices"
	"testing"
)

func TestAdditionalAddresses(t *testing.T) {
	const listing = `1: lo    inet 192.0.2.53/32 scope global lo
1: lo    inet 192.0.2.54/32 scope global lo
2: eth0    inet 10.0.0.2/24 brd 10.0.0.255 scope global dynamic eth0
2: eth0    inet 10.0.0.100/32 scope global eth0
2: eth0    inet 10.0.0.101/24 scope global secondary eth0
2: eth0    inet6 2001:db8::100/128 scope global nodad deprecated
2: eth0    inet6 2001:db8::9/64 scope global temporary dynamic
2: eth0    inet6 2001:db8::2/64 scope global
3: eth1    inet 10.1.0.2/24 scope global eth1
3: eth1    inet6 2001:db8:1::100/64 scope global nodad
4: docker0    inet 172.17.0.1/16 scope global docker0
5: vrrp.51    inet 10.1.0.100/32 scope global vrrp.51
6: tun0    inet 10.8.0.1 peer 10.8.0.2/32 scope global tun0
7: kube-ipvs0    inet 10.96.0.1/32 scope global kube-ipvs0
7: kube-ipvs0    inet 10.96.0.10/32 scope global kube-ipvs0
`
	want := []string{"10.0.0.100", "10.0.0.101", "10.1.0.100", "2001:db8:1::100", "2001:db8::100"}
	c := Condition{Additional: additionalAddresses(listing)}
	if got := c.MovableAddresses(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	c.Ignore = []string{"10.0.0.100", "vrrp.*", "2001:db8:*"}
	if got := c.MovableAddresses(); !slices.Equal(got, []string{"10.0.0.101"}) {
		t.Errorf("with an ignore list, got %q", got)
	}
}

func TestHeldAddresses_NoLoopback(t *testing.T) {
	held, err := HeldAddresses()
	if err != nil || slices.Contains(held, "127.0.0.1") {
		t.Errorf("got %q, %v", held, err)
	}
}
