// Package e2e has the end-to-end tests: real members as processes, upgraded under load,
// harmed, stopped and started. What drives them is in e2e/lab. The tests need root, and
// TestMain makes what they share: builds, a signing key, packages.
//
// Beside them are tests of the repository itself: the direction of imports (imports_test.go),
// the shell blocks of the documentation (documents_test.go) and its links (links_test.go).
//
// It must never be imported.
package e2e
