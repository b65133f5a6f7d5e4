package access

import (
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/member/hosttoken"
)

// hostRoutes are the routes that the host token may read. They are the ones that the CLI's status commands
// use.
var hostRoutes = []string{"/hosts", "/hosts/{name}/maintenance", "/info", "/jobs", "/runs",
	"/services", "/services/{name}", "/system/consensus/peers", "/system/upgrade/status"}

// fromHost reports whether r has the token of this member's host; see package hosttoken.
func (a *Control) fromHost(r *http.Request) bool {
	shown, isBearer := bearer(r)
	if !isBearer || !strings.HasPrefix(shown, hosttoken.Prefix) || a.config.DataDir == "" {
		return false
	}
	token, err := hosttoken.Of(a.config.DataDir)
	return err == nil && subtle.ConstantTimeCompare([]byte(shown), []byte(token)) == 1
}

// OwnLabels is the one route that the host token may write to. It serves `theseus setup --label` on a joining host,
// which has no login.
const OwnLabels = rest.Root + "/system/labels"

// checkHostRequest returns an error unless the host's token may make request r.
func checkHostRequest(r *http.Request) error {
	if rest.Pattern(r) == OwnLabels {
		return nil
	}
	if r.Method != http.MethodGet || !slices.Contains(hostRoutes, strings.TrimPrefix(rest.Pattern(r), rest.Root)) {
		return unauthorized("without a login, root on a member's host may only read the status")
	}
	return nil
}
