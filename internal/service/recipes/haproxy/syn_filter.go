package haproxy

import (
	"encoding/binary"
	"fmt"
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The filter has its own end, because a drain that is killed or frozen cannot remove it. Classic BPF has no clock, so it is eBPF.

// instruction is the kernel's struct bpf_insn.
type instruction struct {
	code      uint8
	registers uint8
	skip      int16
	value     uint32
}

// registers packs two bit fields, whose order is that of the machine's bytes.
func registers(destination, source uint8) uint8 {
	if binary.NativeEndian.Uint16([]byte{1, 0}) == 1 {
		return source<<4 | destination
	}
	return destination<<4 | source
}

// ignoreSYN returns a socket filter that drops each TCP segment with that flag, until kernelTime reaches end.
func ignoreSYN(end time.Duration) []instruction {
	const ktimeGetNS, flagsByte, syn = 5, 13, 0x02
	return []instruction{
		{code: unix.BPF_ALU64 | unix.BPF_MOV | unix.BPF_X, registers: registers(6, 1)}, // the next one reads the packet in r6
		{code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, value: flagsByte},
		{code: unix.BPF_ALU | unix.BPF_AND, value: syn},
		{code: unix.BPF_JMP | unix.BPF_JEQ, value: 0, skip: 6}, // to "keep"
		{code: unix.BPF_JMP | unix.BPF_CALL, value: ktimeGetNS},
		{code: unix.BPF_LD | unix.BPF_DW | unix.BPF_IMM, registers: registers(1, 0), value: uint32(end)},
		{value: uint32(end >> 32)},
		{code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_X, registers: registers(0, 1), skip: 2}, // to "keep"
		{code: unix.BPF_ALU | unix.BPF_MOV, value: 0},                                         // drop
		{code: unix.BPF_JMP | unix.BPF_EXIT},
		{code: unix.BPF_ALU | unix.BPF_MOV, value: 0xffffffff}, // keep
		{code: unix.BPF_JMP | unix.BPF_EXIT},
	}
}

// kernelTime returns the monotonic clock as a filter sees it, without the offset of a container's time namespace.
func kernelTime() (time.Duration, error) {
	var now, offset unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return 0, err
	}
	text, err := os.ReadFile("/proc/self/timens_offsets")
	if err == nil {
		_, err = fmt.Sscanf(string(text), "monotonic %d %d", &offset.Sec, &offset.Nsec)
	}
	if err != nil && !os.IsNotExist(err) {
		return 0, fmt.Errorf("read the clock's offset: %w", err)
	}
	return time.Duration(now.Nano() - offset.Nano()), nil
}

// loadFilter returns the descriptor of a new socket filter.
func loadFilter(program []instruction) (int, error) {
	license := new(byte) // an empty string
	var pinned runtime.Pinner
	defer pinned.Unpin()
	pinned.Pin(&program[0])
	pinned.Pin(license)
	request := struct {
		kind, length     uint32
		program, license uint64
	}{
		kind:    unix.BPF_PROG_TYPE_SOCKET_FILTER,
		length:  uint32(len(program)),
		program: uint64(uintptr(unsafe.Pointer(&program[0]))),
		license: uint64(uintptr(unsafe.Pointer(license))),
	}
	for tries := 1; ; tries++ {
		fd, _, errno := unix.Syscall(unix.SYS_BPF, unix.BPF_PROG_LOAD, uintptr(unsafe.Pointer(&request)), unsafe.Sizeof(request))
		if errno == 0 {
			return int(fd), nil
		}
		if errno != unix.EAGAIN || tries == 10 { // any signal interrupts the kernel's verifier
			return 0, fmt.Errorf("load a socket filter: %w", errno)
		}
	}
}
