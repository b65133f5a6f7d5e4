// Package upload takes a package from a client to every member. A Receiver spools the upload, has
// it admitted before any byte is replicated, sends it through the log, and waits for every member
// to attest its copy. An interrupted upload can be resumed through any member. Package store/blob
// stores the bytes.
package upload
