// Package generated is an API client that oapi-codegen generates from api/openapi.yaml, as a third
// party would. A test upgrades a cluster with it. include-operation-ids in config.yaml limits it to
// the operations that the test needs.
package generated

//go:generate go run github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.8.2 -config config.yaml -o client.go ../../api/openapi.yaml
