// Package browser drives headless Chromium for the end-to-end tests and the dashboard screenshots.
// It clicks elements by name, reads visible text, and records a page's requests and errors.
//
// axe.min.js.gz is the unmodified release of axe-core 4.14.1, under the Mozilla Public License 2.0.
// It finds accessibility problems.
package browser
