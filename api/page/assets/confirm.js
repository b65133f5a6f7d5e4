// Binds a write to the state that its dialog has shown. The members refuse it in another state.

// confirming returns the header for a state, if there is one.
export const confirming = (state) => (state ? { "X-Theseus-Confirm": state } : {});

// stateOf builds a state whose value is no digest: a user's role, the ID of a host's maintenance, or "none".
export const stateOf = (kind, name, value) => `${kind}/${encodeURIComponent(name)}=${value}`;
