package apt

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/lists"
)

// member is one entry of a tar archive. Its content is in the file from, or else in text.
type member struct {
	tar.Header
	from string
	text []byte
}

func textMember(name string, text []byte) member {
	h := tar.Header{Typeflag: tar.TypeReg, Name: "." + name, Mode: 0o644, Size: int64(len(text)), ModTime: time.Now()}
	return member{Header: h, text: text}
}

func fileMember(f PackageFile, info fs.FileInfo) (member, error) {
	link, _ := os.Readlink(f.Place) // it is used only for a link
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return member{}, err
	}
	h.Name = "." + path.Clean(f.Path)
	h.AccessTime, h.ChangeTime = time.Time{}, time.Time{}
	return member{Header: *h, from: f.Place}, nil
}

// Build writes a deb of the installed package that only its owner can read. Call Verify first. next is the deb of the
// package's update.
func (e Paragraph) Build(ctx context.Context, file, next string) error {
	s, err := readSuccessor(ctx, next, e.Conffiles())
	if err != nil {
		return err
	}
	data, conffiles, err := e.data(s)
	if err != nil {
		return err
	}
	control, err := e.control(conffiles)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteString("!<arch>\n" + arHeader("debian-binary", 4) + "2.0\n"); err != nil {
		return err
	}
	if err := appendArchive(f, "control.tar.gz", control); err != nil {
		return err
	}
	if err := appendArchive(f, "data.tar.gz", data); err != nil {
		return err
	}
	return f.Close()
}

// data returns the package's files, and the text of the control file conffiles.
//
// An edited configuration file must stay out: dpkg would take it for the default, and reset it in the next update. The
// update's default takes its place, so that dpkg goes on tracking the edit, or the deletion.
func (e Paragraph) data(next successor) (all []member, listed []byte, err error) {
	files, err := e.Files()
	if err != nil {
		return nil, nil, err
	}
	for _, f := range files {
		next.dirs[path.Dir(f.Path)] = true
	}
	conffiles := e.Conffiles()
	names := map[[2]uint64]string{} // by device and inode
	for _, f := range files {
		info, err := os.Lstat(f.Place)
		if target, failed := os.Stat(f.Place); failed == nil && target.IsDir() && next.dirs[f.Path] {
			info = target // the host has a link in place of the directory, as with a merged /usr
		}
		conf, isConf := conffiles[f.Path]
		if conf.Retired || errors.Is(err, fs.ErrNotExist) && !isConf {
			continue
		}
		if isConf {
			listed = append(listed, f.Path+"\n"...)
		}
		if isConf && MD5Sum(f.Place) != conf.Default {
			all = append(all, textMember(f.Path, next.defaults[f.Path]))
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		m, err := fileMember(f, info)
		if err != nil {
			return nil, nil, err
		}
		stat := info.Sys().(*syscall.Stat_t)
		if inode := [2]uint64{uint64(stat.Dev), stat.Ino}; names[inode] != "" && !isConf {
			m.Typeflag = tar.TypeLink
			m.Linkname = names[inode]
			m.Size = 0
		} else if m.Typeflag == tar.TypeReg && stat.Nlink > 1 && !isConf {
			names[inode] = m.Name
		}
		all = append(all, m)
	}
	return all, listed, nil
}

func (e Paragraph) control(conffiles []byte) ([]member, error) {
	fields := lists.Without(e.fields, func(field string) bool {
		name, _, _ := strings.Cut(field, ":")
		return slices.Contains([]string{"Status", "Conffiles", "Config-Version", "Triggers-Pending", "Triggers-Awaited"}, name)
	})
	all := []member{textMember("/control", []byte(strings.Join(fields, "")))}
	if len(conffiles) > 0 {
		all = append(all, textMember("/conffiles", conffiles))
	}
	files, _ := filepath.Glob(e.Info("*")) // the name of a package has no special characters
	for _, file := range files {
		name := strings.TrimPrefix(file, e.Info(""))
		if name == "list" || name == "conffiles" || strings.Contains(name, ".") { // python3.11.list is not of python3
			continue
		}
		info, err := os.Stat(file)
		if err != nil {
			return nil, err
		}
		m, err := fileMember(PackageFile{"/" + name, file}, info)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

func arHeader(name string, size int64) string {
	return fmt.Sprintf("%-16s%-12d%-6d%-6d%-8d%-10d`\n", name, 0, 0, 0, 100644, size)
}

// appendArchive adds a compressed tar archive to a deb.
func appendArchive(f *os.File, name string, members []member) error {
	const headerSize = 60
	start, err := f.Seek(headerSize, io.SeekEnd)
	if err != nil {
		return err
	}
	buffer := bufio.NewWriterSize(f, 1<<16)
	compressed, _ := gzip.NewWriterLevel(buffer, gzip.BestSpeed) // the level is valid
	w := tar.NewWriter(compressed)
	for _, m := range members {
		if err := m.writeTo(w); err != nil {
			return fmt.Errorf("pack %s: %w", absolute(m.Name), err)
		}
	}
	if err := errors.Join(w.Close(), compressed.Close(), buffer.Flush()); err != nil {
		return err
	}
	end, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt([]byte(arHeader(name, end-start)), start-headerSize); err != nil || end%2 == 0 {
		return err
	}
	_, err = f.WriteString("\n")
	return err
}

func (m member) writeTo(w *tar.Writer) error {
	m.Format = tar.FormatGNU // dpkg refuses PAX headers
	if err := w.WriteHeader(&m.Header); err != nil || m.Size == 0 {
		return err
	}
	if m.from == "" {
		_, err := w.Write(m.text)
		return err
	}
	f, err := os.OpenFile(m.from, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}
