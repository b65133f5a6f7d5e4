package staging

import (
	"context"
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Package is an open archive whose list of files has been read and judged; who
// signed it and what the files are has not. Its methods may be called from many goroutines.
type Package struct {
	source  *archivefile.Source
	limits  archivefile.Limits
	format  archivefile.Format
	list    []archivefile.Entry // in the order of the archive
	entries map[string]archivefile.Entry
}

// Facts are what a verified package holds.
type Facts struct {
	Version string
	// Images maps a platform (linux/amd64) to sha256:<hex> of its theseusd; CLIs
	// the same for theseus, where the package brings it.
	Images, CLIs map[string]string

	// Service is the name in the manifest of a service package, and "" in a package of theseusd.
	Service string
	// Services are in the order of their passes. A package that has any has no Images or CLIs.
	Services []model.ServiceBuild

	Rules *model.Rules // what it asks for beside the version table; nil: nothing
	// Migrations are in the order in which they run.
	Migrations []model.Migration

	Signer  string   // id of the key that signed it, "" if it is not signed
	Trusted bool     // that key is trusted; never false unless unsigned packages are allowed
	Keys    []string // the trusted keys that signed it, each as one word
	Comment string   // what a trusted signer said of it

	// Notes are for operators. Only a Package has them, a Proof does not.
	Notes string
	// Unstamped are the programs without a version stamp: see Trust.AllowUnstamped.
	Unstamped []string
}

// Open is OpenContext without an end to its time.
func Open(r io.ReaderAt, size int64, l archivefile.Limits) (*Package, error) {
	return OpenContext(context.Background(), r, size, l)
}

// OpenContext reads the list of files of an archive of size bytes and holds the
// rules on names, kinds, numbers and sizes. Of a zip that takes its directory, of
// a tar.gz all of its bytes. It keeps r and never closes it; once it returned,
// ctx does not matter any more.
func OpenContext(ctx context.Context, r io.ReaderAt, size int64, l archivefile.Limits) (*Package, error) {
	if size > l.Size {
		return nil, archivefile.TooLarge("it is %d bytes long, more than %d, the limit", size, l.Size)
	}
	s := &archivefile.Source{R: r, Size: size, Left: int64(l.Entries)*archivefile.DirectoryShare + archivefile.DirectoryRoom}
	format, err := archivefile.Detect(s)
	if err != nil {
		return nil, err
	}
	list, err := format.List(ctx, s, l)
	if err != nil {
		return nil, err
	}
	p := &Package{source: s, limits: l, format: format, list: list, entries: make(map[string]archivefile.Entry, len(list))}
	for _, e := range list {
		p.entries[e.Name] = e
	}
	return p, nil
}

// Folder returns the top folder that holds all files of the package, with its slash, or "".
// Earlier releases cannot read a package that has one.
func (p *Package) Folder() string { return p.entries[archivefile.SumsName].Folder }

// Verify holds that the package is whole, signed by someone trusted, and for this
// product, and says what it holds. It reads every byte once, or not at all if
// Open had to read it, and holds none of the binaries in memory.
func (p *Package) Verify(ctx context.Context, t Trust) (Facts, error) {
	proof, err := p.Proof()
	if err != nil {
		return Facts{}, err
	}
	all, by, err := proof.signed(t)
	if err != nil {
		return Facts{}, err
	}
	if err := all.cover(p.entries); err != nil {
		return Facts{}, err
	}
	f, err := proof.facts(all, by)
	if err != nil {
		return Facts{}, err
	}
	if f.Unstamped, err = p.hash(ctx, all, f.Version, t.AllowUnstamped); err != nil {
		return Facts{}, err
	}
	f.Notes, err = p.Notes()
	return f, err
}

// hash reads every file that the sums cover to its end, unless that was done, and
// holds the programs to the version. It returns the programs that were allowed to have no stamp.
func (p *Package) hash(ctx context.Context, all sums, version string, allowUnstamped bool) (unstamped []string, err error) {
	buf := make([]byte, 256<<10)
	for _, e := range p.list {
		want, covered := all[e.Name]
		if !covered {
			continue
		}
		says, err := consume(ctx, e, want, buf)
		if err != nil {
			return nil, err
		}
		if why := archivefile.Foreign(e.Name, says); why != "" {
			return nil, archivefile.Refused("%s: %s", e.Name, why)
		}
		if _, is := archivefile.PlatformOf(e.Name); !is {
			continue
		}
		if allowUnstamped && len(says.Stamps) == 0 {
			unstamped = append(unstamped, e.Name)
			continue
		}
		if why := archivefile.Mislabelled(e.Name, version, says.Stamps); why != "" {
			return nil, archivefile.Refused("%s: %s", e.Name, why)
		}
	}
	return unstamped, nil
}

// consume returns what a program states of itself.
func consume(ctx context.Context, e archivefile.Entry, want archivefile.Digest, buf []byte) (says archivefile.Statement, err error) {
	if e.Seen != nil {
		if *e.Seen != want {
			return says, changed(e.Name)
		}
		return e.Says, nil
	}
	r, err := open(e, &want)
	if err != nil {
		return says, err
	}
	defer r.Close()
	found := archivefile.FinderFor(e.Name)
	_, err = io.CopyBuffer(found, &patient{ctx, r}, buf)
	return found.Statement(), err
}

func daemonName(platform string) string { return "bin/" + platform + "/theseusd" }
func cliName(platform string) string    { return "bin/" + platform + "/theseus" }

// Binary opens the daemon for a platform. What it gives out is checked against
// sha256sums: a reader that comes to io.EOF has read the right bytes, any other
// end means that they must not be used. Who signed is Verify's to say.
func (p *Package) Binary(platform string) (io.ReadCloser, int64, error) {
	return p.program(daemonName(platform), "--bin", platform)
}

// CLI opens the command line for a platform, as Binary does the daemon.
func (p *Package) CLI(platform string) (io.ReadCloser, int64, error) {
	return p.program(cliName(platform), "--bin", platform)
}

// program opens a program; flag is the one of package build that brings it.
func (p *Package) program(name, flag, platform string) (io.ReadCloser, int64, error) {
	text, err := p.small(archivefile.SumsName)
	if err != nil {
		return nil, 0, err
	}
	all, err := parseSums(text)
	if err != nil {
		return nil, 0, err
	}
	e, there := p.entries[name]
	want, covered := all[name]
	if !there || !covered {
		return nil, 0, archivefile.Refused("there is no %s: build it with %s %s=DIR", name, flag, platform)
	}
	r, err := open(e, &want)
	return r, e.Size, err
}

// small reads a file that must be there and is one of the few with a limit.
func (p *Package) small(name string) ([]byte, error) {
	e, there := p.entries[name]
	if !there {
		return nil, archivefile.Missing(name)
	}
	if err := archivefile.Fits(name, e.Size); err != nil {
		return nil, err
	}
	if e.Seen != nil {
		return e.Text, nil
	}
	r, err := open(e, nil)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}
