package condition

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// setting holds the outputs of programs by call, and the contents of files by path.
type setting map[string]string

func (s setting) apply(h *fakehost.Host) {
	for key, text := range s {
		if key[0] == '/' {
			h.Files(key + "=" + text)
		} else {
			h.Prints(key, text)
		}
	}
}

// describeParts marks the vital ones.
func describeParts(lost Parts) string {
	texts := lost.Texts()
	for i, text := range texts {
		if lost[text].Vital {
			texts[i] += "!"
		}
	}
	return strings.Join(texts, "; ")
}

const (
	linkUp     = "2: eth0@if5: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1500\n"
	fixed      = "2: eth0    inet 10.77.0.1/24 scope global eth0\n"
	gateway    = "default via 10.77.0.254 dev eth0\n"
	resolvConf = "/etc/resolv.conf"
)

func plainHost(h *fakehost.Host) {
	setting{"ip link": linkUp, "ip address": fixed, "ip route": gateway, "ip rule": "", resolvConf: "nameserver 192.0.2.1"}.apply(h)
}

func TestNetworkLosses(t *testing.T) {
	type testCase struct {
		before, after setting
		want          string
	}
	route := func(line string) setting { return setting{"ip route": gateway + line} }
	address := func(line string) setting { return setting{"ip address": fixed + "2: eth0 " + line} }
	nat := func(rules ...string) setting { return setting{"iptables-save": "*nat\n" + strings.Join(rules, "\n")} }
	stub := func(upstream string) setting {
		return setting{resolvConf: "nameserver 127.0.0.53", "/run/systemd/resolve/resolv.conf": upstream,
			"/proc/net/udp": "0: 3500007F:0035 00000000:0000 07 0:0 0:0 0 0 0 7"}
	}
	bridged := setting{"ip link": linkUp + "3: eth1: <UP> master br0\n4: br0: <UP> state UP"}
	raw := func(rule string) setting { return setting{"iptables-save": "*raw\n" + rule} }
	const lostPort = "br0 has lost its last port!"
	const docker = "-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE"
	const own = "-A POSTROUTING -o eth0 -j MASQUERADE"
	fakehost.Each(t, map[string]testCase{
		"link down": {nil, setting{"ip link": "2: eth0: <BROADCAST> mtu 1500", "ip route": ""},
			"the address 10.77.0.1/24 is gone!; the default route is gone!"},
		"no carrier": {nil, setting{"ip link": "2: eth0: <NO-CARRIER,UP> mtu 1500", "ip route": "", "ip address": "",
			resolvConf: ""}, ""},
		"port of a bond":      {setting{"ip link": linkUp + "3: eth1: <UP> master bond0"}, nil, "bond0 has lost its last port!"},
		"virtual function":    {setting{"ip link": linkUp + "3: enP1s1: <SLAVE,UP,LOWER_UP> master eth0 state UP"}, nil, ""},
		"bridge with a guest": {bridged, setting{"ip link": linkUp + "4: br0: <UP> state UP\n5: vnet0: <UP> master br0"}, lostPort},
		"new, empty bridge":   {bridged, setting{"ip link": linkUp + "4: br0: <UP,LOWER_UP> state UNKNOWN"}, lostPort},
		"new gateway":         {nil, setting{"ip route": "default via 10.77.0.9 dev eth0"}, ""},
		"new lease":           {address("inet 10.1.0.5/24 dynamic"), address("inet 10.1.0.6/24 dynamic"), ""},
		"privacy address":     {address("inet6 2001:db8::5/64 temporary dynamic"), nil, ""},
		"advertised route":    {route("default via fe80::1 dev eth0 proto ra pref medium"), nil, ""},
		"BGP":                 {route("10.9.0.0/16 via 10.77.0.3 dev eth0 proto bird"), nil, ""},
		"ban by route":        {route("unreachable 198.51.100.7"), nil, ""},
		"static route":        {route("10.9.0.0/16 dev eth0"), nil, "the route to 10.9.0.0/16 is gone"},
		"rule":                {setting{"ip rule": "9:\tfrom all lookup 100"}, nil, "the routing rule from all lookup 100 is gone"},
		"VPN redials": {setting{"ip link": linkUp + "3: tun0: <UP>", "ip address": "3: tun0 inet 10.8.0.2/24"},
			setting{"ip link": linkUp + "3: tun0: <UP>", "ip address": "3: tun0 inet 10.8.0.3/24"}, ""},

		"no name server": {nil, setting{resolvConf: ""}, NoResolution + "!"},
		"air gap":        {setting{resolvConf: ""}, stub(""), ""},
		"empty stub":     {nil, stub("# No DNS servers known."), NoResolution + "!"},
		"working stub":   {nil, stub("nameserver 192.0.2.1"), ""},
		"dead cache":     {nil, setting{resolvConf: "nameserver 127.0.0.1"}, NoResolution + "!"},
		"nsswitch":       {nil, setting{"/etc/nsswitch.conf": "hosts: files # dns"}, NoResolution + "!"},

		"flushed":        {nat(own), nat(), "the firewall has lost rules in the table ip nat"},
		"reworded":       {nat(own), nat(own + " --random"), ""},
		"engine flushed": {nat(docker), nat(), "the firewall has lost the rules of docker in the table ip nat"},
		"container gone": {nat(docker, "-A DOCKER -j DNAT --to-destination 172.17.0.2:80",
			"-A POSTROUTING -s 172.17.0.2/32 -d 172.17.0.2/32 -j MASQUERADE", "-A POSTROUTING ! -o br-0123456789ab -j MASQUERADE",
			"-A POSTROUTING -j NETAVARK-HOSTPORT-MASQ"), nat(docker), ""},
		"port on loopback": {raw("-A PREROUTING -d 127.0.0.1/32 ! -i lo -p tcp -m tcp --dport 8080 -j DROP"), raw(""), ""},
		"named bridge":     {raw("-A PREROUTING -d 172.18.0.2/32 ! -i shop -j DROP"), raw(""), ""},
		"own raw rule":     {raw("-A PREROUTING -d 127.0.0.0/8 ! -i lo -j DROP"), raw(""), "the firewall has lost rules in the table ip raw"},
		"bans end":         {nat("-A INPUT -j f2b-sshd", "-A ufw-user-input -s 198.51.100.7/32 -j REJECT"), nat(), ""},
	}, func(h *fakehost.Host, c testCase) {
		plainHost(h)
		c.before.apply(h)
		before := read(h)
		plainHost(h)
		c.after.apply(h)
		fakehost.Equal(h, describeParts(read(h).NetworkLosses(before.Network.Parts)), c.want)
	})
}

func TestNetworkLosses_VirtualAddress(t *testing.T) {
	movers := map[string]string{"plain": "keepalived.service", "instance": "vip-manager@15-main.service"}
	fakehost.Each(t, movers, func(h *fakehost.Host, mover string) {
		plainHost(h)
		h.Unit(mover)
		h.Prints("ip address", fixed+"2: eth0 inet 10.77.0.52/32")
		before := read(h).Network.Parts
		h.Prints("ip address")
		now := read(h)
		fakehost.Equal(h, describeParts(now.NetworkLosses(before)), "the address 10.77.0.1/24 is gone!")
		now.Ignore = []string{"10.77.0.1"}
		fakehost.Equal(h, describeParts(now.NetworkLosses(before)), "")
	})
}

func TestStops(t *testing.T) {
	type testCase struct {
		signal  int32
		journal string
		want    unit.Cause
	}
	fakehost.Each(t, map[string]testCase{
		"killed":              {15, "MESSAGE_ID=7ad2d189f7e94e70a38c781354912448", unit.Unasked},
		"stopped":             {15, "MESSAGE_ID=9d1aaa27d60140bd96365438aad20286", unit.Asked},
		"SIGHUP, no journal":  {1, "", unit.Unasked},
		"SIGTERM, no journal": {15, "", ""},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit("a.service", fakehost.Inactive, props{"ActiveEnterTimestamp": uint64(1), "ExecMainCode": int32(2), "ExecMainStatus": c.signal})
		h.Prints("journalctl UNIT=a.service", c.journal)
		fakehost.Equal(h, read(h).Stops["a.service"], c.want)
	})
}
