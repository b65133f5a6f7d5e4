package release

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
)

// headerSize is the number of leading bytes that identify an executable's platform.
const headerSize = 20

// Platform returns the platform in the executable's header, such as linux/amd64. It returns "" for an unknown
// format, such as a script.
func (f *StampFinder) Platform() string {
	switch h := f.header; {
	case len(h) < headerSize:
		return ""
	case bytes.HasPrefix(h, []byte(elf.ELFMAG)):
		return elfOS(elf.OSABI(h[elf.EI_OSABI])) + "/" + elfArch(h)
	case bytes.HasPrefix(h, []byte("\xcf\xfa\xed\xfe")), bytes.HasPrefix(h, []byte("\xce\xfa\xed\xfe")): // Mach-O
		return "darwin/" + machoArch(binary.LittleEndian.Uint32(h[4:]))
	case bytes.HasPrefix(h, []byte("\xca\xfe\xba\xbe")): // universal Mach-O
		return "darwin/universal"
	case bytes.HasPrefix(h, []byte("MZ")) && h[3] == 0: // the architecture is beyond headerSize
		return "windows/any"
	}
	return ""
}

// elfOS returns the operating system of an ELF file. Linux compilers leave the ABI unset.
func elfOS(abi elf.OSABI) string {
	switch abi {
	case elf.ELFOSABI_NONE, elf.ELFOSABI_LINUX:
		return "linux"
	case elf.ELFOSABI_FREEBSD:
		return "freebsd"
	case elf.ELFOSABI_NETBSD:
		return "netbsd"
	case elf.ELFOSABI_OPENBSD:
		return "openbsd"
	}
	return abi.String()
}

// elfTarget holds the ELF header fields that identify an architecture.
type elfTarget struct {
	machine elf.Machine
	class   elf.Class // 32 or 64 bits
	data    elf.Data  // byte order
}

// elfArch returns the GOARCH of an ELF file.
func elfArch(header []byte) string {
	k := elfTarget{class: elf.Class(header[elf.EI_CLASS]), data: elf.Data(header[elf.EI_DATA])}
	var order binary.ByteOrder = binary.LittleEndian
	if k.data == elf.ELFDATA2MSB {
		order = binary.BigEndian
	}
	k.machine = elf.Machine(order.Uint16(header[18:]))
	name, known := map[elfTarget]string{
		{elf.EM_X86_64, elf.ELFCLASS64, elf.ELFDATA2LSB}:    "amd64",
		{elf.EM_AARCH64, elf.ELFCLASS64, elf.ELFDATA2LSB}:   "arm64",
		{elf.EM_386, elf.ELFCLASS32, elf.ELFDATA2LSB}:       "386",
		{elf.EM_ARM, elf.ELFCLASS32, elf.ELFDATA2LSB}:       "arm",
		{elf.EM_RISCV, elf.ELFCLASS64, elf.ELFDATA2LSB}:     "riscv64",
		{elf.EM_LOONGARCH, elf.ELFCLASS64, elf.ELFDATA2LSB}: "loong64",
		{elf.EM_PPC64, elf.ELFCLASS64, elf.ELFDATA2LSB}:     "ppc64le",
		{elf.EM_PPC64, elf.ELFCLASS64, elf.ELFDATA2MSB}:     "ppc64",
		{elf.EM_S390, elf.ELFCLASS64, elf.ELFDATA2MSB}:      "s390x",
		{elf.EM_MIPS, elf.ELFCLASS64, elf.ELFDATA2LSB}:      "mips64le",
		{elf.EM_MIPS, elf.ELFCLASS64, elf.ELFDATA2MSB}:      "mips64",
		{elf.EM_MIPS, elf.ELFCLASS32, elf.ELFDATA2LSB}:      "mipsle",
		{elf.EM_MIPS, elf.ELFCLASS32, elf.ELFDATA2MSB}:      "mips",
	}[k]
	if !known {
		return k.machine.String() + " " + k.class.String() + " " + k.data.String()
	}
	return name
}

func machoArch(cpu uint32) string {
	switch cpu {
	case 0x01000007:
		return "amd64"
	case 0x0100000c:
		return "arm64"
	}
	return "unknown"
}
