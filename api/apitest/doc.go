// Package apitest validates requests and responses against the OpenAPI description. It is for tests
// only: its parser would make the daemon a fifth larger.
package apitest
