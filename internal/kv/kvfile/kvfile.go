// Package kvfile describes the files of the example service, so that the CLI can package it without linking Raft.
package kvfile

import _ "embed"

// Program is the file name of the service's program.
const Program = "kv"

// Manifest is a copy of examples/kv/kv.yaml.
//
//go:embed kv.yaml
var Manifest []byte
