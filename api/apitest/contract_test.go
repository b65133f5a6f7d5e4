package apitest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

const description = `
openapi: 3.1.0
info: {title: t, version: "1"}
paths:
  /ships/{key}:
    parameters: [{name: key, in: path, required: true, schema: {type: string}}]
    get:
      parameters: [{name: limit, in: query, schema: {type: integer}}]
      responses:
        "200":
          description: d
          content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Ship"}, {properties: {planks: {type: array, items: {$ref: "#/components/schemas/Ship"}}}}]}}}
components:
  schemas:
    Ship: {type: object, properties: {name: {type: string}}}
`

func TestCompare_ReportsSchemaViolations(t *testing.T) {
	c, err := Read([]byte(description))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		path   string
		status int
		body   string
		says   string // the expected error; "" if valid
	}{
		{"/ships/a/b?limit=1", 200, `{"name":"x","planks":[{"name":"y"}]}`, ""},
		{"/boats", 500, "anything", ""},
		{"/ships/a?limit=many", 200, `{}`, "the request was accepted"},
		{"/ships/a", 200, `{"name":1}`, "value must be a string"},
		{"/ships/a", 200, `{"nmae":"x","planks":[{"name":"y","age":3}]}`, "missing .nmae, .planks[].age"},
		{"/ships/a", 404, `{}`, "status is not supported"},
	} {
		answer := Answer{Status: row.status, Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(row.body)}
		err := c.Compare(httptest.NewRequest("GET", row.path, http.NoBody), answer)
		if (err == nil) != (row.says == "") || err != nil && !strings.Contains(err.Error(), row.says) {
			t.Errorf("%s %d %s: %v, want %q", row.path, row.status, row.body, err, row.says)
		}
	}
	if _, err := Read([]byte(strings.Replace(description, "description: d", "describe: d", 1))); err == nil {
		t.Error("Read accepted a response without a description")
	}
}
