package model

// IgnoreAlerts in Options.Ignore accepts the alerts that fire when it is given. It is also the name of the finding.
const IgnoreAlerts = "alerts"

// AlertSource is a query to Prometheus. Each series that it returns keeps turns from beginning on some hosts.
// From protocol level 11 on.
type AlertSource struct {
	Name  string `json:"name"`
	Query string `json:"query"`
	On    string `json:"on,omitempty"` // a selector; "" for all hosts
}

// AlertServer says how to reach Prometheus. No route returns it, and backups leave it out.
type AlertServer struct {
	URL string `json:"url,omitempty"` // may have a user and a password
	CA  string `json:"ca,omitempty"`  // certificates in PEM, in place of the system's
	// Header has lines such as "X-Scope-OrgID: shop", which each request carries.
	Header string `json:"header,omitempty" level:"12"`
}

// AlertSourceRequest sets a source of alerts. Without a URL the source keeps its server.
type AlertSourceRequest struct {
	AlertSource
	AlertServer
}

// AlertSourceStatus is a source with its last answer.
type AlertSourceStatus struct {
	AlertSource
	By     string   `json:"by"`
	Place  string   `json:"place"` // the URL's scheme and host; "" if it has none, as after a restore
	HasCA  bool     `json:"has-ca,omitempty"`
	Hosts  []string `json:"hosts"` // the names of those that On matches now
	Firing []Alert  `json:"firing"`
	Error  string   `json:"error,omitempty"` // why the alerts are unknown, which holds the hosts too

	HasHeader bool `json:"has-header,omitempty"`
	// Warning says why the query may be unable to match an alert. Only the answer to a request that sets the source has it.
	Warning string `json:"warning,omitempty"`
}

// Alert is a series that a query returns.
type Alert struct {
	Series string `json:"series"`          // its labels, for display
	Since  string `json:"since,omitempty"` // when Theseus first saw it, RFC 3339
}

// AlertTest is the answer that one member which could become leader gets from a source.
type AlertTest struct {
	Member string  `json:"member"`
	Firing []Alert `json:"firing"`
	Error  string  `json:"error,omitempty"`
	// Warning says why the query may be unable to match an alert. Unlike Error, it holds no host.
	Warning string `json:"warning,omitempty"`
}
