package condition

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestLosses_OutputOfPrograms(t *testing.T) {
	type testCase struct{ call, before, after, want string }
	const address = "2: eth0    inet 10.77.0.52/24 scope global secondary eth0"
	const chain = "table inet filter {\n\tchain input {\n\t\ttype filter hook input priority filter; policy accept;\n"
	const drop = "\t\ttcp dport 22 drop\n"
	const changed = "warning: the firewall's rules have changed in "
	fakehost.Each(t, map[string]testCase{
		"address":        {"ip address", address, "", "warning: the address 10.77.0.52/24 is gone"},
		"leased address": {"ip address", address + " dynamic", "", ""},
		"rule": {"ip rule", "32765:\tfrom all to 10.89.0.0/24 lookup 100", "",
			"warning: the routing rule from all to 10.89.0.0/24 lookup 100 is gone"},
		"rule renumbered": {"ip rule", "1:\tfrom all lookup 100", "2:\tfrom all lookup 100", ""},
		"table": {"ip route", "10.89.0.0/24 via 10.77.0.3 dev eth0 table 100", "",
			"warning: the route to 10.89.0.0/24 in table 100 is gone"},
		"local table": {"ip route", "local 10.77.0.9 dev eth0 table local proto kernel", "", ""},
		"gateway": {"ip route", "default via 10.77.0.254 dev eth0", "default via 10.77.0.99 dev eth0",
			"warning: the gateway 10.77.0.254 is gone"},
		"flushed":           {"nft", chain + drop, "", changed + "inet filter input"},
		"blocked":           {"nft", "", chain + drop, changed + "inet filter input"},
		"empty chain":       {"nft", "", chain, ""},
		"container":         {"nft", chain, chain + "\t\tjump NETAVARK_INPUT\n\t}\n\tchain DOCKER {\n" + drop, ""},
		"policy":            {"iptables-save", "*filter\n:INPUT DROP [1:2]", "*filter\n:INPUT ACCEPT [0:0]", changed + "ip filter INPUT"},
		"counters and bans": {"iptables-save", "# Mon\n*filter\n:INPUT DROP [1:2]", "*filter\n:INPUT DROP [3:4]\n-A f2b-sshd -j REJECT", ""},
	}, func(h *fakehost.Host, c testCase) {
		h.Prints(c.call, c.before)
		before := read(h)
		h.Prints(c.call, c.after)
		fakehost.Equal(h, describe(read(h).Losses(before)), c.want)
	})
}

func TestLosses_Facilities(t *testing.T) {
	type testCase struct {
		change func(*fakehost.Host)
		want   string
	}
	writes := func(file string) func(*fakehost.Host) { return func(h *fakehost.Host) { h.Files(file) } }
	answers := func(call, script string) func(*fakehost.Host) {
		return func(h *fakehost.Host) { h.Answer(call, script) }
	}
	listens := func(a, b string) string {
		return "/proc/net/tcp=0: " + a + " 00000000:0000 0A 0:0 0:0 0 0 0 7\n1: " + b + " 00000000:0000 0A 0:0 0:0 0 0 0 8"
	}
	const local, high = "0100007F:0016", "00000000:C383"
	fakehost.Each(t, map[string]testCase{
		"resolver":         {writes("/etc/resolv.conf="), "warning: /etc/resolv.conf names no name server"},
		"fstab":            {writes("/etc/fstab=/dev/sdz1 /mnt ext4"), "warning: /etc/fstab mounts /mnt from /dev/sdz1, which does not exist"},
		"sshd":             {answers("sshd", "exit 255"), "broken: sshd would not start again: see `sshd -t`"},
		"firewall unknown": {answers("nft", "exit 1"), "warning: `nft --stateless --terse list ruleset` fails"},
		"exposed":          {writes(listens("00000000:0016", high)), "warning: ssh.service has opened 22/tcp, which was only on loopback"},
		"high port moves":  {writes(listens(local, "00000000:C384")), ""},
		"high port closes": {writes(listens(local, local)), "warning: ssh.service no longer listens on 50051/tcp"},
		"virtual address":  {answers("ip address", ":"), ""},
		"registered and disabled": {func(h *fakehost.Host) { h.Unit("db.service", fakehost.Props{"WantedBy": []string{}}) },
			"warning: db.service no longer starts at boot"},
	}, func(h *fakehost.Host, c testCase) {
		for _, name := range []string{"ssh", "db", "keepalived"} {
			h.Unit(name+".service", fakehost.Props{"WantedBy": []string{"multi-user.target"}})
		}
		h.Process(fakehost.Process{Unit: "ssh.service", Writes: "socket:[7]"})
		h.Process(fakehost.Process{Unit: "ssh.service", Writes: "socket:[8]"})
		h.Prints("ip address", "2: eth0    inet 10.77.0.52/32 scope global eth0")
		h.Files("/etc/resolv.conf=nameserver 192.0.2.1", listens(local, high))
		before := read(h)
		c.change(h)
		now := read(h)
		now.Managed = []string{"db.service"}
		fakehost.Equal(h, describe(now.Losses(before)), c.want)
		fakehost.Equal(h, now.Losses(now), nil)
	})
}

func TestLosses_Workloads(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		const listener = "0: 2 0 00010000 0001 01 7 "
		h.Files("/usr/lib/flaky.service", "/proc/net/unix="+listener+"/run/php8.2.sock\n"+listener+"/run/php-4711.sock")
		h.Unit("php.service", props{"WantedBy": []string{"multi-user.target"}})
		h.Process(fakehost.Process{Unit: "php.service", Writes: "socket:[7]"})
		h.Unit("consumer.service", props{"WantedBy": []string{}, "UnitFileState": "disabled"})
		h.Unit("upower.service", props{"WantedBy": []string{}, "UnitFileState": "disabled", "BusName": "a.b"})
		h.Unit("docker.service")
		h.Prints("docker ps", "1")
		h.Prints("docker info", "/var/lib/docker")
		h.Prints("docker container inspect", inspected("unless-stopped", isRunning))
		before := read(h)

		time.Sleep(50 * time.Millisecond) // timestamps are coarse
		h.Files("/usr/lib/backup.service", "/proc/net/unix=", "/proc/sys/kernel/random/boot_id=another")
		h.Unit("consumer.service", fakehost.Inactive)
		h.Unit("upower.service", fakehost.Inactive)
		h.Prints("docker ps")
		for _, name := range []string{"backup.service", "flaky.service"} {
			h.Unit(name, fakehost.Failed, props{"Type": "oneshot", "FragmentPath": "/usr/lib/" + name})
		}
		fakehost.Equal(h, describe(read(h).Losses(before)), "warning: consumer.service is not enabled, so the reboot has ended it; "+
			"warning: backup.service has failed since its update; warning: the container shop no longer runs; "+
			"warning: php.service no longer listens on /run/php8.2.sock")
	})
}

func TestExhausted(t *testing.T) {
	for stat, want := range map[unix.Statfs_t]bool{
		{Blocks: 1000, Bavail: 10}:             false, // btrfs counts no inodes
		{Blocks: 1000, Bavail: 9, Bfree: 59}:   true,
		{Blocks: 1000, Bavail: 900, Files: 10}: true,
	} {
		if exhausted(stat) != want {
			t.Errorf("%+v: want %v", stat, want)
		}
	}
}
