package client

// Confirming returns a client whose writes are bound to a state that a person has seen: the field Confirm of a plan, or
// a value of Upgrade.Confirm. If the effect would now be another, a write changes nothing and returns a refusal with
// code 409. Use the client for one write, since that changes the state. An empty state, as from a member of an older
// release, binds to nothing.
func (c *Client) Confirming(state string) *Client {
	bound := *c
	bound.confirmed = state
	return &bound
}
