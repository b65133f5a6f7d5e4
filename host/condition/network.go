package condition

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math/bits"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// eachRow calls do for each row of a table in /proc/net. A kernel without IPv6 lacks some tables.
func eachRow(table string, do func(fields []string)) error {
	text, err := os.ReadFile("/proc/net/" + table)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 10 {
			do(fields)
		}
	}
	if errors.Is(err, fs.ErrNotExist) && strings.Contains(table, "6") {
		return nil
	}
	return err
}

func fromHex(text string) uint32 {
	n, _ := strconv.ParseUint(text, 16, 32) // the kernel has written it
	return uint32(n)
}

// addressOf decodes an address that is printed as 32-bit words in the host's byte order.
func addressOf(text string) netip.Addr {
	var raw []byte
	for word := range slices.Chunk([]byte(text), 8) {
		raw = binary.NativeEndian.AppendUint32(raw, fromHex(string(word)))
	}
	address, _ := netip.AddrFromSlice(raw)
	return address
}

// onLoopback ends the name of a port that other hosts cannot reach.
const onLoopback = " on loopback"

// ephemeral reports whether the kernel may have chosen a port, so that it differs after a restart.
func ephemeral(port string) bool { return portNumber(port) >= firstEphemeral }

const firstEphemeral = 32768

func portNumber(port string) int {
	number, _, _ := strings.Cut(port, "/")
	n, _ := strconv.Atoi(number)
	return n
}

// Listeners returns, by a name such as "22/tcp", the unit that listens on each port, or else the program. It
// leaves out the sockets of the kernel and of the processes that this user cannot see.
func Listeners() (map[string]string, error) { return portsOf(proc.All()) }

// serviceProcesses returns systemd and the processes of its services. It leaves out those of logins, and the jobs
// that a service such as cron runs in sessions of their own.
func (c Condition) serviceProcesses() []int {
	return slices.DeleteFunc(proc.All(), func(pid int) bool {
		service, known := c.Units[unit.Of(pid)]
		if !known {
			return pid != 1 && unit.LingeringManager(pid) == ""
		}
		return service.MainPID != 0 && proc.Session(pid) != proc.Session(service.MainPID)
	})
}

func portsOf(pids []int) (map[string]string, error) {
	ports := map[string]string{} // by the socket's inode
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		protocol := table[:3]
		err := eachRow(table, func(f []string) {
			const listening, unconnected = "0A", "07"
			address, number, _ := strings.Cut(f[1], ":")
			port := fmt.Sprint(fromHex(number), "/", protocol)
			if addressOf(address).IsLoopback() {
				port += onLoopback
			}
			if f[3] == listening || protocol == "udp" && f[3] == unconnected && !ephemeral(port) {
				ports[f[9]] = port
			}
		})
		if err != nil {
			return nil, err
		}
	}
	owners := ownersOf(ports, pids)
	for _, port := range ports {
		delete(owners, port+onLoopback)
	}
	return owners, nil
}

// ownersOf takes the names of sockets by inode, and returns their units or programs by name.
func ownersOf(names map[string]string, pids []int) map[string]string {
	owners := map[string]string{}
	for _, pid := range pids { // systemd comes first, so a service that has inherited its socket wins
		for _, inode := range proc.Sockets(pid) {
			if name, listens := names[inode]; listens {
				owners[name] = cmp.Or(unit.Of(pid), proc.Name(pid))
			}
		}
	}
	return owners
}

// fleetingDevice matches the network devices of containers and virtual machines.
var fleetingDevice = lazyregexp.New(`^(lo$|veth|docker|br-[0-9a-f]{12}|podman|cni|cali|lxc|vnet|` +
	`flannel|cilium|kube-|nodelocaldns|vxlan\.calico|tunl|v[ebz]-|vif|fw(br|pr|ln)|tap\w{4}|macvtap|vrrp)`)

// routes returns the destinations of the host's routes. It leaves out IPv6 routes to a single address, since
// the table has one for each temporary address of the host.
func routes() (all []string, err error) {
	err = eachRow("route", func(f []string) {
		if f[0] != "Iface" && !fleetingDevice.MatchString(f[0]) {
			all = append(all, fmt.Sprint(addressOf(f[1]), "/", bits.OnesCount32(fromHex(f[7]))))
		}
	})
	if err != nil {
		return nil, err
	}
	err = eachRow("ipv6_route", func(f []string) {
		raw, _ := hex.DecodeString(f[0])
		address, _ := netip.AddrFromSlice(raw)
		length := fromHex(f[1])
		if length < 128 && (address.IsGlobalUnicast() || length == 0) && !fleetingDevice.MatchString(f[9]) {
			all = append(all, fmt.Sprint(address, "/", length))
		}
	})
	slices.Sort(all)
	return slices.Compact(all), err
}
