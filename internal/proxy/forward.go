package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// Cause returns the error of an HTTP request without the URL that net/http adds. If the request used a proxy
// from the environment, Cause names it, because a proxy's refusal reads only "Forbidden".
func Cause(err error) error {
	failed, is := errors.AsType[*url.Error](err)
	if !is {
		return err
	}
	if note := Note(err); note != "" {
		return fmt.Errorf("%w%s", failed.Err, note)
	}
	return failed.Err
}

// Note returns a text in parentheses that names the proxy of a failed request, or "" if it used none. The
// text holds neither the proxy's login nor the request's address.
func Note(err error) string {
	failed, is := errors.AsType[*url.Error](err)
	if !is {
		return ""
	}
	target, err := url.Parse(failed.URL)
	if err != nil {
		return ""
	}
	via, err := http.ProxyFromEnvironment(&http.Request{URL: target})
	if err != nil || via == nil {
		return ""
	}
	return fmt.Sprintf(" (through the proxy %s of %s_PROXY; NO_PROXY lists the hosts that bypass it)", via.Host, strings.ToUpper(target.Scheme))
}
