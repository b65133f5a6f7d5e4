// Package archivefile lists, unpacks and packs the container of a package: a zip or tar.gz file,
// detected by content. It refuses archives that conceal content, are too expensive to read, or have
// names that collide on some file systems. Package staging checks the signature and manifest.
package archivefile
