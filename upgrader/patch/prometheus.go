package patch

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	prom "github.com/prometheus/common/model"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/notify"
)

// The code in prometheus*.go asks Prometheus which series a query returns. Its errors contain no header, and no part of the URL
// but its host.

const (
	// QueryTimeout is how long a query may take.
	QueryTimeout = 10 * time.Second
	answerLimit  = 1 << 20
	urlLimit     = 2 << 10
	caLimit      = 32 << 10
)

// ErrQuery marks the errors that only another query can mend.
var ErrQuery = errors.New("invalid query")

// ErrAddress marks the answers that only another URL, CA or header can mend.
var ErrAddress = errors.New("wrong URL, CA or header")

// CheckAlertSource returns an error unless a server's URL, certificates and header are well-formed.
func CheckAlertSource(s model.AlertServer) error {
	u, err := url.Parse(s.URL)
	switch {
	case len(s.URL) > urlLimit || len(s.CA) > caLimit:
		return fmt.Errorf("the limits are %d bytes for the URL, and %d for the CA's certificates", urlLimit, caLimit)
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "", strings.Contains(u.Path+u.RawQuery+u.Fragment, "@"):
		return errors.New("url: expected one such as https://user:password@prometheus.example.com:9090, " +
			"with any special characters of the password percent-encoded")
	case s.CA != "" && u.Scheme != "https":
		return errors.New("ca: the URL does not begin with https://")
	case s.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(s.CA)):
		return errors.New("ca: expected certificates in PEM")
	}
	_, err = parseHeader(s.Header)
	return err
}

// AlertSourcePlace returns the part of the URL that is safe to display.
func AlertSourcePlace(s model.AlertServer) string {
	return notify.ReceiverPlace(model.Receiver{URL: s.URL})
}

// Firing returns the sorted labels of the series that a query returns, without Theseus's own alerts.
func Firing(ctx context.Context, s model.AlertServer, query string) (series []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	x := newExchange(s)
	a, err := x.ask(ctx, s.URL, query)
	switch {
	case err != nil:
		return nil, x.explain(s, err)
	case a.ErrorType == "bad_data":
		return nil, fmt.Errorf("%w: %.200s", ErrQuery, quote(s, a.Error))
	case a.Status != "success", x.status/100 != 2, a.Data.ResultType == prom.ValNone:
		return nil, x.explain(s, errors.New("no result"))
	case a.Data.ResultType != prom.ValVector:
		return nil, fmt.Errorf("%w: it must return series, as ALERTS{alertstate=\"firing\"} does, and not a number or a range", ErrQuery)
	}
	var vector []struct{ Metric prom.Metric }
	if err := json.Unmarshal(a.Data.Result, &vector); err != nil {
		return nil, x.explain(s, err)
	}
	for _, sample := range vector {
		if !isOwn(string(sample.Metric[prom.AlertNameLabel])) {
			series = append(series, describe(sample.Metric))
		}
	}
	if doubt := a.doubt(); len(series) == 0 && doubt != "" {
		return nil, fmt.Errorf("%s: series may be missing from its answer: %.200s", AlertSourcePlace(s), quote(s, doubt))
	}
	slices.Sort(series)
	return slices.Compact(series), nil
}

// isOwn reports whether an alert is one of Theseus, which a patch itself may cause.
func isOwn(name string) bool { return strings.HasPrefix(name, "Theseus") }

// describe names an alert by its own name. It stays the same series when it goes from pending to firing.
func describe(m prom.Metric) string {
	if m[prom.MetricNameLabel] == alertsMetric {
		m[prom.MetricNameLabel] = m[prom.AlertNameLabel]
		delete(m, prom.AlertNameLabel)
		delete(m, "alertstate")
	}
	return plain(m.String())
}

// quote returns a server's own text without the secrets of its URL and header.
func quote(s model.AlertServer, text string) string {
	return plain(scrub.New(slices.Concat(scrub.OfURL(s.URL), scrub.OfHeader(s.Header))).Text(text))
}

// plain keeps a server's text on one line, and from looking like an advised command.
func plain(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '`' || !unicode.IsPrint(r) {
			return '\''
		}
		return r
	}, text)
}

// exchange limits the size of an answer, and remembers its status and date.
type exchange struct {
	transport *http.Transport
	header    string
	limit     int64
	status    int
	date      string // the server's clock
}

func newExchange(s model.AlertServer) *exchange {
	config := &tls.Config{}
	if s.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(s.CA))
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true}
	return &exchange{transport: transport, header: s.Header, limit: answerLimit}
}

// answer is the body of a response from /api/v1/query.
type answer struct {
	Status, ErrorType, Error string
	Warnings                 []string
	IsPartial                bool // VictoriaMetrics's cluster sets it in place of a warning
	Data                     struct {
		ResultType prom.ValueType
		Result     json.RawMessage
	}
}

// doubt returns why series may be missing from an answer, or "". Prometheus 2.53 also lists hints about a query's
// style among its warnings.
func (a answer) doubt() string {
	if a.IsPartial {
		return "it is marked as partial"
	}
	for _, warning := range a.Warnings {
		if !strings.HasPrefix(warning, "PromQL info:") {
			return cmp.Or(warning, "it has a warning")
		}
	}
	return ""
}

// ask posts a query. It repeats the query with GET if a proxy allows no POST.
func (x *exchange) ask(ctx context.Context, server, query string) (a answer, err error) {
	u, err := url.Parse(server)
	if err != nil {
		return a, err
	}
	u = u.JoinPath("api/v1/query")
	form := url.Values{"query": {query}}.Encode()
	text, err := x.send(ctx, http.MethodPost, u, form)
	if slices.Contains([]int{http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented}, x.status) {
		u.RawQuery = form
		text, err = x.send(ctx, http.MethodGet, u, "")
	}
	if err != nil {
		return a, err
	}
	err = json.Unmarshal(text, &a)
	return a, err
}

func (x *exchange) send(ctx context.Context, method string, u *url.URL, form string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, u.String(), strings.NewReader(form))
	if err != nil {
		return nil, err
	}
	if r.Header, err = parseHeader(x.header); err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := (&http.Client{Transport: x.transport, CheckRedirect: noRedirect}).Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	x.status = resp.StatusCode
	x.date = resp.Header.Get("Date")
	return io.ReadAll(http.MaxBytesReader(nil, resp.Body, x.limit))
}

func (x *exchange) explain(s model.AlertServer, err error) error {
	_, tooLong := errors.AsType[*http.MaxBytesError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	why := cmp.Or(notify.ConnectionCause(err, QueryTimeout), "it does not answer as Prometheus does")
	switch {
	case tooLong:
		why = "its answer exceeds 1 MiB: narrow the query"
	case x.status == http.StatusUnauthorized, x.status == http.StatusForbidden:
		return fmt.Errorf("%w: %s answered %d: check the user and the password, and any header that it needs, "+
			"such as Mimir's X-Scope-OrgID", ErrAddress, AlertSourcePlace(s), x.status)
	case x.status == http.StatusNotFound, x.status == http.StatusBadRequest, x.status/100 == 3:
		return fmt.Errorf("%w: %s answered %d; the URL needs the right scheme, and ends where /api/v1 begins", ErrAddress, AlertSourcePlace(s), x.status)
	case untrusted, errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w: %s: %s", ErrAddress, AlertSourcePlace(s), why)
	case x.status >= http.StatusBadRequest:
		why = fmt.Sprint("it answered ", x.status, " ", http.StatusText(x.status))
	}
	return errors.New(AlertSourcePlace(s) + ": " + why)
}
