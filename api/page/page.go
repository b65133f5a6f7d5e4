package page

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

//go:embed assets
var assets embed.FS

// kinds maps file extensions to content types.
var kinds = map[string]string{
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// Index serves the dashboard's HTML.
func Index(h http.Header, _ *http.Request) (int, any, error) {
	status, body, err := answer(h, "index.html")
	if p, is := body.(rest.Page); is {
		h.Set("Content-Security-Policy", policy(p.Data))
	}
	return status, body, err
}

// Asset serves the dashboard's other files.
func Asset(h http.Header, r *http.Request) (int, any, error) { return answer(h, r.PathValue("*")) }

// answer serves a file that the browser must revalidate each time, since an upgrade changes it.
func answer(h http.Header, name string) (int, any, error) {
	kind := kinds[path.Ext(name)]
	data, err := assets.ReadFile("assets/" + name)
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrInvalid) || kind == "":
		return 0, nil, model.Problemf(model.NotFound, "the dashboard has no file %q: reload the page", name)
	case err != nil:
		return 0, nil, err
	}
	h.Set("Cache-Control", "no-cache")
	return http.StatusOK, rest.TaggedPage(kind, data), nil
}

// policy returns a content security policy that allows only this member's files. It lists inline scripts by
// digest.
func policy(index []byte) string {
	allowed := []string{"script-src 'self'"}
	for _, script := range inlineScript().FindAllSubmatch(index, -1) {
		sum := sha256.Sum256(script[1])
		allowed = append(allowed, "'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'")
	}
	return strings.Join([]string{
		"default-src 'none'",
		strings.Join(allowed, " "),
		"style-src 'self'",
		"img-src 'self'",
		"connect-src 'self'",
		"base-uri 'none'",
		"form-action 'none'",
		"frame-ancestors 'none'",
		"require-trusted-types-for 'script'",
		"trusted-types 'none'",
	}, "; ")
}

// inlineScript matches inline scripts.
var inlineScript = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)<script(?: type="importmap")?>(.*?)</script>`)
})
