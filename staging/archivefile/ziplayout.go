package archivefile

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A zip file states its files twice: in a header before each, and in the directory
// at its end. One reader goes by these, another by those, and most pass over what
// lies between. So that all of them unpack what the sums vouch for, a package has
// nothing but its files, one after the other from the first byte on, then the
// directory and its end; and what is stated twice agrees.

const (
	LocalLength      = 30 // bytes of a header before its name (APPNOTE 4.3.7)
	CentralLength    = 46 // and of one in the directory (4.3.12)
	descriptorMark   = "PK\x07\x08"
	descriptorLength = 16 // behind a file whose size was not known before (4.3.9)

	flagDescriptor = 1 << 3
	// flagsKnown are those that say nothing of what is unpacked: how well it was
	// deflated, a descriptor, and that the name is UTF-8.
	flagsKnown = 1<<1 | 1<<2 | flagDescriptor | 1<<11
)

// extrasKnown are the extra fields that tools add, with the most bytes that each
// has: times and owners. Others state a size or a name a third time.
func extrasKnown() map[uint16]int {
	return map[uint16]int{0x5455: 13, 0x7875: 15, 0x7855: 4, 0x000a: 32}
}

// layout holds all that to the files of the directory.
func (s *Source) layout(files []*zip.File) error {
	end, err := s.piece(s.Size-EndLength, EndLength)
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(end, []byte(endMark)) || binary.LittleEndian.Uint16(end[20:]) != 0 {
		return stowaway("after its end, or in a comment there")
	}
	size, begins := int64(binary.LittleEndian.Uint32(end[12:])), int64(binary.LittleEndian.Uint32(end[16:]))
	if begins+size != s.Size-EndLength {
		if locator, err := s.piece(s.Size-EndLength-LocatorLength, 4); err == nil && string(locator) == LocatorMark {
			return malformed("the zip archive is in the zip64 format: " + withoutZip64)
		}
		return stowaway("before its end")
	}
	at, central := int64(0), begins
	for _, f := range files {
		if hasZip64(f.Extra) {
			return zip64Entry(f)
		}
		offset, err := s.piece(central+42, 4)
		if err != nil {
			return err
		}
		if int64(binary.LittleEndian.Uint32(offset)) != at {
			return stowaway("before " + f.Name)
		}
		if at, err = s.pass(f, at); err != nil {
			return err
		}
		central += int64(CentralLength + len(f.Name) + len(f.Extra) + len(f.Comment))
	}
	if at != begins || central != begins+size {
		return stowaway("after its last file")
	}
	return nil
}

// hasZip64 reports whether the extra fields of a header include that of zip64 (APPNOTE 4.5.3).
func hasZip64(fields []byte) bool {
	for len(fields) >= 4 {
		if binary.LittleEndian.Uint16(fields) == 1 {
			return true
		}
		fields = fields[min(len(fields), 4+int(binary.LittleEndian.Uint16(fields[2:]))):]
	}
	return false
}

const withoutZip64 = "pack it without zip64 (zip -fz-) or as a tar.gz, or build it with `theseus package build`"

func zip64Entry(f *zip.File) error {
	return Refused("%q is a zip64 entry (extra field 0x0001): "+withoutZip64, f.Name)
}

func stowaway(where string) error {
	return malformed("the zip archive has data %s that belongs to none of its files, and no checksum covers that: build it with `theseus package build`", where)
}

// pass compares the header at a place with what the directory states of f, and
// returns where the next one begins.
func (s *Source) pass(f *zip.File, at int64) (next int64, err error) {
	local, err := s.piece(at, LocalLength)
	if err != nil {
		return 0, err
	}
	if !bytes.HasPrefix(local, []byte(ZipMark)) {
		return 0, stowaway("before " + f.Name)
	}
	name, extra := int64(binary.LittleEndian.Uint16(local[26:])), int64(binary.LittleEndian.Uint16(local[28:]))
	rest, err := s.piece(at+LocalLength, name+extra)
	if err != nil {
		return 0, err
	}
	if hasZip64(rest[name:]) {
		return 0, zip64Entry(f)
	}
	if why := disagrees(f, local, string(rest[:name]), rest[name:]); why != "" {
		return 0, unfit(f.Name, why)
	}
	next = at + LocalLength + name + extra + int64(f.CompressedSize64)
	if f.Flags&flagDescriptor == 0 {
		return next, nil
	}
	said, err := s.piece(next, descriptorLength)
	if err == nil && !bytes.Equal(said, append([]byte(descriptorMark), stated(f)...)) {
		err = unfit(f.Name, "what follows it states another size or checksum than the directory")
	}
	return next + descriptorLength, err
}

// stated are checksum and sizes as the directory has them, in the form of a header.
func stated(f *zip.File) []byte {
	said := binary.LittleEndian.AppendUint32(nil, f.CRC32)
	said = binary.LittleEndian.AppendUint32(said, uint32(f.CompressedSize64))
	return binary.LittleEndian.AppendUint32(said, uint32(f.UncompressedSize64))
}

// disagrees says what a header states otherwise than the directory does, or what
// neither may state; or "".
func disagrees(f *zip.File, local []byte, name string, extra []byte) string {
	flags, method, said := binary.LittleEndian.Uint16(local[6:]), binary.LittleEndian.Uint16(local[8:]), local[14:26]
	switch {
	case name != f.Name:
		return fmt.Sprintf("it is called %q before its bytes", name)
	case f.Comment != "":
		return "it has a comment, which no checksum covers"
	case flags != f.Flags || flags&^flagsKnown != 0:
		return fmt.Sprintf("its flags are %#x before its bytes and %#x in the directory", flags, f.Flags)
	case method != f.Method:
		return fmt.Sprintf("it is packed by method %d before its bytes and %d in the directory", method, f.Method)
	case !agrees(said, stated(f), flags&flagDescriptor != 0):
		return "it has another size or checksum before its bytes than in the directory"
	}
	for _, fields := range [][]byte{extra, f.Extra} {
		if why := surprise(fields); why != "" {
			return why
		}
	}
	return ""
}

// agrees compares checksum and sizes, of which each may be left open where a
// descriptor follows.
func agrees(said, stated []byte, open bool) bool {
	for i := 0; i < len(said); i += 4 {
		one := said[i : i+4]
		if !bytes.Equal(one, stated[i:i+4]) && !(open && bytes.Equal(one, make([]byte, 4))) {
			return false
		}
	}
	return true
}

// surprise says which extra field is not one that tools add for times and owners.
func surprise(fields []byte) string {
	known := extrasKnown()
	for len(fields) > 0 {
		if len(fields) < 4 {
			return "its extra fields cannot be read"
		}
		id, size := binary.LittleEndian.Uint16(fields), int(binary.LittleEndian.Uint16(fields[2:]))
		most, is := known[id]
		if !is || size > most || len(fields) < 4+size {
			return fmt.Sprintf("it has an extra field %#04x of %d bytes, which no checksum covers", id, size)
		}
		delete(known, id)
		fields = fields[4+size:]
	}
	return ""
}

// piece reads n bytes from a place.
func (s *Source) piece(at, n int64) ([]byte, error) {
	b := make([]byte, n)
	if _, err := io.ReadFull(io.NewSectionReader(s, at, n), b); err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, Unreadable(Zip, err)
	}
	return b, nil
}
