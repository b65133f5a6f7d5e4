package haproxy

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/proc"
)

// sockets holds copies of HAProxy's descriptors. A copy keeps its socket open, so none may outlast a command.
type sockets []int

func (s sockets) close() {
	for _, fd := range s {
		unix.Close(fd)
	}
}

// copyListeners returns the listeners at some addresses. Several processes may share an address: Debian's package starts a second
// HAProxy if the unit cannot reload.
func copyListeners(at ...netip.AddrPort) (all sockets, err error) {
	missing, err := listeningAt(at)
	if err != nil {
		return nil, err
	}
	cause := errors.New("another program has one")
	for _, pid := range proc.All() {
		if len(missing) == 0 || !strings.HasPrefix(proc.Name(pid), "haproxy") {
			continue
		}
		if err := all.copyFrom(pid, missing); err != nil { // that process may just have ended
			cause = err
		}
	}
	if len(missing) > 0 {
		all.close()
		return nil, fmt.Errorf("the listening sockets are out of reach (%w)", cause)
	}
	return all, nil
}

// listeningAt returns the sockets that listen at some addresses, as /proc/PID/fd names them.
func listeningAt(addresses []netip.AddrPort) (map[string]bool, error) {
	found := map[string]bool{}
	for _, at := range addresses {
		if err := addListening(found, at); err != nil {
			return nil, err
		}
	}
	return found, nil
}

func addListening(found map[string]bool, at netip.AddrPort) error {
	var wanted string
	for word := range slices.Chunk(at.Addr().AsSlice(), 4) {
		wanted += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(word))
	}
	wanted += fmt.Sprintf(":%04X", at.Port())
	file := "/proc/net/tcp"
	if at.Addr().Is6() {
		file += "6"
	}
	table, err := os.Open(file)
	if err != nil {
		return err
	}
	defer table.Close()
	const local, state, inode, listening = 1, 3, 9, "0A"
	lines := bufio.NewScanner(table)
	lines.Scan() // the header
	for lines.Scan() {
		columns := strings.Fields(lines.Text())
		if len(columns) <= inode || columns[state] != listening { // the listeners come first
			break
		}
		if columns[local] == wanted {
			found["socket:["+columns[inode]+"]"] = true
		}
	}
	return lines.Err()
}

// copyFrom adds the missing sockets that a process has, and deletes them from missing. It touches no client's connection.
func (s *sockets) copyFrom(pid int, missing map[string]bool) error {
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return err
	}
	defer unix.Close(process)
	dir, err := os.Open(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return err
	}
	defer dir.Close()
	for len(missing) > 0 {
		names, _ := dir.Readdirnames(1) // a busy worker has very many, and its listeners have low numbers
		if len(names) == 0 {
			break
		}
		target, err := os.Readlink(dir.Name() + "/" + names[0])
		if os.IsPermission(err) {
			return err
		}
		if !missing[target] {
			continue
		}
		number, _ := strconv.Atoi(names[0])
		fd, err := unix.PidfdGetfd(process, number, 0)
		if err != nil {
			return err
		}
		*s = append(*s, fd)
		delete(missing, target)
	}
	return nil
}
