package client

import "encoding/json"

// WithWarnings returns a client that passes on the field warnings of the answers to its writes. A write has it if it takes
// hosts or versions out from under a guard, as a removed blackout or a changed label can. Do not use that client for
// profiles, whose answers may have any field.
func (c *Client) WithWarnings(warn func(string)) *Client {
	other := *c
	other.warn = warn
	return &other
}

func (c *Client) passWarnings(body []byte) {
	var answer struct {
		Warnings []string `json:"warnings"`
	}
	if c.warn == nil || json.Unmarshal(body, &answer) != nil { // an answer of another form has none
		return
	}
	for _, warning := range answer.Warnings {
		c.warn(warning)
	}
}
