// Package catalog finds packages by name. A catalog is a directory or an HTTP(S) location that
// holds:
//
//	catalog.yaml           the index: one item for each package
//	catalog.yaml.minisig   the minisign signature of the index
//	theseus-1.1.0.zip      the packages of Theseus and of services, named as in the index
//
// A plain copy of a catalog is also a catalog, so a directory can serve an offline site. The signed
// index gives each package's size and SHA-256. A download gets its final name only after both match
// and the package's own signature is verified.
package catalog
