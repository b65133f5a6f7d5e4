package staging

import (
	"bytes"
	"crypto/sha256"

	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Proof is the small part of a package that authenticates its binaries. It can be stored and sent
// without them. Signature is nil for an unsigned package.
type Proof struct {
	Sums      []byte `json:"sums"`
	Signature []byte `json:"signature"`
	Manifest  []byte `json:"manifest"`
}

// Proof reads the package's proof without verifying it.
func (p *Package) Proof() (Proof, error) {
	var proof Proof
	for _, part := range []struct {
		name string
		into *[]byte
	}{{archivefile.SumsName, &proof.Sums}, {archivefile.SignatureName, &proof.Signature}, {archivefile.ManifestName, &proof.Manifest}} {
		if _, there := p.entries[part.name]; !there && part.name == archivefile.SignatureName {
			continue
		}
		text, err := p.readSmall(part.name)
		if err != nil {
			return Proof{}, err
		}
		*part.into = text
	}
	return proof, nil
}

// pack writes the proof's files, which come first in a package.
func (p Proof) pack(to archivefile.Packer) error {
	for _, one := range []struct {
		name string
		text []byte
	}{{archivefile.ManifestName, p.Manifest}, {archivefile.SumsName, p.Sums}, {archivefile.SignatureName, p.Signature}} {
		if one.text == nil {
			continue
		}
		if err := packFile(to, one.name, 0o644, int64(len(one.text)), bytes.NewReader(one.text)); err != nil {
			return err
		}
	}
	return nil
}

// Verify is like Package.Verify without the files' contents. The caller must check any binary
// against the digests in the result.
func (p Proof) Verify(t Trust) (Facts, error) {
	all, by, err := p.verifiedSums(t)
	if err != nil {
		return Facts{}, err
	}
	return p.facts(all, by)
}

// verifiedSums checks the signature and then parses the sums.
func (p Proof) verifiedSums(t Trust) (sums, signature, error) {
	if err := p.checkSizes(); err != nil {
		return nil, signature{}, err
	}
	by, err := p.checkSignature(t)
	if err != nil {
		return nil, signature{}, err
	}
	all, err := parseSums(p.Sums)
	return all, by, err
}

// checkSizes enforces the size limits of the proof's files.
func (p Proof) checkSizes() error {
	for name, text := range map[string][]byte{archivefile.SumsName: p.Sums, archivefile.SignatureName: p.Signature, archivefile.ManifestName: p.Manifest} {
		if err := archivefile.Fits(name, int64(len(text))); err != nil {
			return err
		}
	}
	return nil
}

func (p Proof) checkSignature(t Trust) (signature, error) {
	if p.Signature == nil {
		return t.unsigned()
	}
	return t.checkSignature(p.Sums, p.Signature)
}

// facts combines the manifest with the verified sums.
func (p Proof) facts(all sums, by signature) (Facts, error) {
	if sha256.Sum256(p.Manifest) != all[archivefile.ManifestName] {
		return Facts{}, changed(archivefile.ManifestName)
	}
	if string(p.Manifest) == archivefile.DebsManifest {
		return debFacts(all, by)
	}
	if manifest.IsService(p.Manifest) {
		return serviceFacts(p.Manifest, all, by)
	}
	m, err := parseManifest(p.Manifest)
	if err != nil {
		return Facts{}, err
	}
	if err := all.programs(m); err != nil {
		return Facts{}, err
	}
	if err := all.migrations(m); err != nil {
		return Facts{}, err
	}
	return facts(m, all, by), nil
}

// programs checks that every platform in the manifest has a daemon, and that bin holds nothing for
// other platforms.
func (s sums) programs(m Manifest) error {
	named := map[string]bool{}
	for _, platform := range m.Platforms {
		named[platform] = true
		name := daemonName(platform)
		d, there := s[name]
		if !there {
			return archivefile.Refused("%s names the platform %s, but there is no %s: build it with --bin %s=DIR", archivefile.ManifestName, platform, name, platform)
		}
		if d == sha256.Sum256(nil) {
			return archivefile.Refused("%s is empty: build the package again", name)
		}
	}
	for _, name := range s.names() {
		if platform, is := archivefile.PlatformOf(name); is && !named[platform] {
			return archivefile.Refused("it contains %s, but %s does not name the platform %s: add it there or leave the file out", name, archivefile.ManifestName, platform)
		}
	}
	return nil
}

func facts(m Manifest, all sums, by signature) Facts {
	f := Facts{Version: m.Version, Rules: m.Rules, Migrations: all.migrationsWithImages(m), Images: map[string]string{}, CLIs: map[string]string{},
		Signer: by.signer, Trusted: by.trusted, Keys: by.valid, Comment: by.comment}
	for _, platform := range m.Platforms {
		f.Images[platform] = all[daemonName(platform)].String()
		if d, there := all[cliName(platform)]; there {
			f.CLIs[platform] = d.String()
		}
	}
	return f
}

// Opening extracts a package's proof while the package is still arriving. This works if the proof
// comes first, as Build and Sign arrange.
type Opening struct {
	first []byte
	next  int  // size at which to try parsing again
	ended bool // the proof was found, or is not at the start
}

// Ended reports whether further bytes are of no use: the proof was found, or is not at the start.
func (o *Opening) Ended() bool { return o.ended }

// Add consumes the next bytes of the package. It returns the proof once, as soon as it is complete.
// The signature may be missing if it comes after other files.
func (o *Opening) Add(b []byte) (p Proof, found bool) {
	if o.ended {
		return p, false
	}
	o.first = append(o.first, b...)
	if len(o.first) < o.next {
		return p, false
	}
	o.next = 2 * len(o.first)
	files, all := archivefile.Opening(o.first)
	if !all {
		return p, false
	}
	o.first, o.ended = nil, true
	p = Proof{Manifest: files[archivefile.ManifestName], Sums: files[archivefile.SumsName], Signature: files[archivefile.SignatureName]}
	return p, p.Manifest != nil && p.Sums != nil
}
