// Package e2e holds the end-to-end tests, which upgrade real member processes under load and under
// faults. The harness is e2e/lab. The tests need root. TestMain creates the shared builds, signing
// key and packages.
//
// It also tests the repository itself: import directions (suite_imports_test.go), and the documentation's
// shell blocks (docs_pasted_test.go) and links (docs_links_test.go).
package e2e
