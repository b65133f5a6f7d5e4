package staging

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Sign writes a copy of p in the same format, signed by key. The new signature replaces the
// existing ones, or is appended to them if add is true. Sign first verifies everything but the old
// signatures, so it never signs a damaged package.
func Sign(ctx context.Context, w io.Writer, p *Package, key Key, add bool) error {
	bare := p.without(archivefile.SignatureName)
	facts, err := bare.Verify(ctx, Trust{AllowUnsigned: true, AllowUnstamped: true})
	if err != nil {
		return err
	}
	proof, err := p.Proof()
	if err != nil {
		return err
	}
	signed := key.sign(proof.Sums, cmp.Or(facts.Service, Product)+" "+facts.Version)
	if proof.Signature != nil && add {
		if signed, err = key.appendSignature(proof.Signature, signed); err != nil {
			return fmt.Errorf("sign the package: %s: %w", archivefile.SignatureName, err)
		}
	}
	proof.Signature = signed
	to := archivefile.NewPacker(w, p.format)
	if err := proof.pack(to); err != nil {
		return fmt.Errorf("sign the package: %w", err)
	}
	if err := bare.without(archivefile.ManifestName).without(archivefile.SumsName).copyFiles(ctx, to); err != nil {
		return fmt.Errorf("sign the package: %w", err)
	}
	return to.Close()
}

// copyFiles copies p's files to a packer of the same format.
func (p *Package) copyFiles(ctx context.Context, to archivefile.Packer) error {
	if p.format == archivefile.TarGz {
		return p.untarInto(ctx, to)
	}
	for _, e := range p.list {
		zipped := *e.Zipped
		zipped.Name = e.Name // without a top folder
		if err := to.(archivefile.ZipPacker).Copy(&zipped); err != nil {
			return fmt.Errorf("copy %s: %w", e.Name, err)
		}
	}
	return nil
}

// untarInto copies the files of a tar.gz in a single pass.
func (p *Package) untarInto(ctx context.Context, to archivefile.Packer) error {
	in, err := archivefile.Inflate(ctx, p.source, p.limits)
	if err != nil {
		return archivefile.Unreadable(archivefile.TarGz, err)
	}
	for _, e := range p.list {
		f := &file{name: e.Name, unpacked: &archivefile.Slice{In: in, At: e.At, Left: e.Size}, want: e.Seen, hash: sha256.New()}
		if err := packFile(to, e.Name, e.Mode, e.Size, f); err != nil {
			return err
		}
	}
	return nil
}

// SignFile signs the package at path like Sign, and replaces the file atomically.
func SignFile(ctx context.Context, path string, l archivefile.Limits, key Key, add bool) error {
	f, size, err := openFile(path)
	if err != nil {
		return err
	}
	defer f.Close()
	p, err := OpenContext(ctx, f, size, l)
	if err != nil {
		return err
	}
	return durable.Write(path, 0o644, func(w io.Writer) error { return Sign(ctx, w, p, key, add) })
}

// without returns a view of p without the named file.
func (p *Package) without(name string) *Package {
	rest := &Package{source: p.source, limits: p.limits, format: p.format, entries: map[string]archivefile.Entry{}}
	for _, e := range p.list {
		if e.Name != name {
			rest.list = append(rest.list, e)
			rest.entries[e.Name] = e
		}
	}
	return rest
}
