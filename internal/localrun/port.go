package localrun

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"syscall"
)

// ReservePort reserves a free port on host until the returned file is closed, even while the member is down.
// The file's name is host:port. The port is below the kernel's ephemeral range (from 32768 by default).
//
// The reservation is a bound socket that does not listen. It blocks a bind without SO_REUSEADDR, such as
// another ReservePort, but not a Go listener, which sets that option (socket(7)).
func ReservePort(host string) (*os.File, error) {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return nil, err
	}
	for range 100 {
		f, err := bind(netip.AddrPortFrom(ip, uint16(20000+rand.IntN(12000))))
		if !errors.Is(err, syscall.EADDRINUSE) {
			return f, err
		}
	}
	return nil, fmt.Errorf("find a free port on %s", host)
}

func bind(addr netip.AddrPort) (*os.File, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	f := os.NewFile(uintptr(fd), addr.String())
	err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: int(addr.Port()), Addr: addr.Addr().As4()})
	if err == nil {
		err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("reserve %s: %w", addr, err), f.Close())
	}
	return f, nil
}
