// Command kv is a small replicated key-value service with a supervisor of its own. It shows how
// to ship a service for Theseus to upgrade: see README.md and kv.yaml.
package main

import "github.com/theseusd/theseus/internal/kv"

func main() { kv.Main() }
