package haproxy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// bind is a TCP listener. Its host is any4, any6, an address in its canonical form, or a name.
type bind struct {
	host, port string
	only6      bool // without this, any6 takes clients of IPv4 too
}

const any4, any6 = "0.0.0.0", "::"

// parseBinds returns the TCP listeners of a bind line.
func parseBinds(words []string) (binds []bind) {
	plain := strings.NewReplacer("ipv4@", "", "ipv6@", "", "tcp@", "", "tcp4@", "", "tcp6@", "", "[", "", "]", "")
	for written := range strings.SplitSeq(words[1], ",") {
		address := plain.Replace(written)
		at := strings.LastIndex(address, ":")
		if at < 0 || strings.ContainsAny(address, "@/") {
			continue
		}
		b := bind{host: canonical(address[:at]), only6: slices.Contains(words, "v6only")}
		b.port, _, _ = strings.Cut(address[at+1:], "-")
		if b.host == "" || b.host == "*" {
			b.host = any4
			if strings.Contains(written, "6@") {
				b.host = any6
			}
		}
		binds = append(binds, b)
	}
	return binds
}

// canonical gives all spellings of an IPv6 address the same text.
func canonical(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.String()
	}
	return host
}

// takes reports whether the listener gets the clients of an address.
func (b bind) takes(address string) bool {
	is6 := strings.Contains(address, ":")
	switch b.host {
	case any4:
		return !is6
	case any6:
		return is6 || !b.only6
	}
	return b.host == address
}

// dialable returns the host at which this machine reaches the listener. Its loopback device may lack IPv6.
func (b bind) dialable() string {
	if b.takes("127.0.0.1") {
		return "127.0.0.1"
	}
	return driver.Dialable(b.host)
}
