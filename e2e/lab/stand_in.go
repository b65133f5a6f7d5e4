package lab

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/localrun"
)

// StandIn writes a theseusd of a few hundred bytes into dir, which runs the one in bin. It names that program as its
// ELF interpreter, so the process's image is the small file, and a real upgrade to it leaves a small data directory.
func StandIn(dir, bin, version string) error {
	program := filepath.Join(bin, "theseusd")
	image, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	var header elf.Header64
	if _, err := binary.Decode(image, binary.NativeEndian, &header); err != nil {
		return fmt.Errorf("read %s: %w", program, err)
	}
	header.Phoff, header.Phnum = uint64(header.Ehsize), 2
	header.Shoff, header.Shnum, header.Shstrndx = 0, 0, 0
	headers := header.Phoff + 2*uint64(header.Phentsize)
	interpreter := program + "\x00"
	const unused = 0x200000 // an address below those of a Go program
	segments := []elf.Prog64{
		{Type: uint32(elf.PT_INTERP), Flags: uint32(elf.PF_R), Off: headers, Filesz: uint64(len(interpreter)), Align: 1},
		{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R), Vaddr: unused, Filesz: headers, Memsz: headers, Align: 0x1000},
	}
	var file bytes.Buffer
	if err := binary.Write(&file, binary.NativeEndian, header); err != nil {
		return err
	}
	if err := binary.Write(&file, binary.NativeEndian, segments); err != nil {
		return err
	}
	file.WriteString(interpreter)
	file.Write(stamp("theseusd", version))
	return localrun.WriteProgram(filepath.Join(dir, "theseusd"), &file)
}
