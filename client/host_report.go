package client

import (
	"bytes"
	"context"
	"net/url"

	"github.com/theseusd/theseus/model"
)

// ReportOptions narrow a report on the hosts. Each may be empty.
type ReportOptions struct {
	Since, Until string // such as 2026-01-31, 2026-01 or 30d
	On           string // as in HostsOn
	CVE          string
}

// HostReport returns the hosts' pending updates and their recorded changes.
func (c *Client) HostReport(ctx context.Context, o ReportOptions) (report model.HostReport, err error) {
	query := url.Values{}
	for name, value := range map[string]string{"since": o.Since, "until": o.Until, "on": o.On, "cve": o.CVE} {
		if value != "" {
			query.Set(name, value)
		}
	}
	var body bytes.Buffer // it may exceed maxResponseSize
	err = c.tryMembers(true, func(member *Client) error {
		body.Reset()
		_, err := member.download(ctx, "hosts/report", query, &body)
		return err
	})
	if err != nil {
		return report, err
	}
	err = decode("hosts/report", body.Bytes(), &report)
	return report, err
}
