package api

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/api/rest"
)

//go:embed openapi.yaml
var openAPI []byte

// description serves the OpenAPI description.
func description(http.Header, *http.Request) (int, any, error) {
	return http.StatusOK, rest.Page{Kind: "application/yaml", Data: openAPI}, nil
}

// descriptionInJSON serves the description as JSON, converted at the first request.
func descriptionInJSON() rest.Handler {
	page := sync.OnceValues(func() (rest.Page, error) {
		var all any
		if err := yaml.Unmarshal(openAPI, &all); err != nil {
			return rest.Page{}, fmt.Errorf("read openapi.yaml: %w", err)
		}
		raw, err := json.Marshal(all)
		return rest.TaggedJSON(raw), err
	})
	return func(http.Header, *http.Request) (int, any, error) {
		p, err := page()
		return http.StatusOK, p, err
	}
}
