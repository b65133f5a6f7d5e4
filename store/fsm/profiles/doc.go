// Package profiles stores profiles in the records. A small profile is one JSON record. A large one
// has a record per param, so the cost of writing a param does not grow with the profile. Readers
// see one record either way.
package profiles
