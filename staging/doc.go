// Package staging reads, verifies, builds and signs upgrade packages.
//
// A package is a zip or tar.gz file, detected by content, that holds:
//
//	manifest.yaml               name, version, platforms
//	bin/<os>/<arch>/theseusd    the daemon, for every platform in the manifest
//	bin/<os>/<arch>/theseus     the CLI (optional)
//	install/<os>/<arch>/...     theseus.deb and theseus.rpm, for the root helper (optional)
//	migrations/<os>/<arch>/...  the migrations that the manifest declares
//	sha256sums                  all other files, in the format of sha256sum -c
//	sha256sums.minisig          the minisign signature of sha256sums
//
// Other files are allowed if sha256sums covers them. Each binary's version stamp must match the
// manifest.
//
// The cheapest checks run first: the file list, the signature, the manifest, and then the contents,
// which are read once. A tar.gz has no index, so its contents are hashed first, in one pass, and
// compared at the end. An invalid package yields a model.Problem with a remedy. Any other error
// comes from the disk or the caller.
//
// A service package has no binaries. Its manifest has a services field, and it holds
// services/NAME.tar for each service: an uncompressed tar of the service's files by host path,
// which this package verifies but does not unpack.
//
// A package's proof consists of its sums, signature and manifest. It is verified by the same rules,
// without the binaries.
package staging
