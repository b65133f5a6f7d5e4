package access

import (
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/hosttoken"
)

// hostRoutes are the routes that the host token may read. They are the ones that the CLI's status commands
// use.
var hostRoutes = []string{"/hosts", "/hosts/status", "/hosts/{name}/maintenance", "/info", "/jobs", "/runs",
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

// OwnLabels is a route that the host token may write to. It serves `theseus setup --label` on a joining host,
// which has no login.
const OwnLabels = rest.Root + "/system/labels"

// ResetsAdmin reports whether root on this member's host sets the password of admin with r.
func (a *Control) ResetsAdmin(r *http.Request) bool { return a.fromHost(r) && isAdminPassword(r) }

func isAdminPassword(r *http.Request) bool {
	return rest.Pattern(r) == rest.Root+"/users/{name}/password" && r.PathValue("name") == "admin"
}

// checkHostRequest returns an error unless the host's token may make request r.
func checkHostRequest(r *http.Request) error {
	if rest.Pattern(r) == OwnLabels || isAdminPassword(r) {
		return nil
	}
	if r.Method != http.MethodGet || !slices.Contains(hostRoutes, strings.TrimPrefix(rest.Pattern(r), rest.Root)) {
		return unauthorized("without a login, root on a member's host may only read the status")
	}
	return nil
}
