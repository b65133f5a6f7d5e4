package access

import (
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/theseusd/theseus/api/rest"
)

// ByQuery accepts a login in the query, as Token=TOKEN or Token=USER:PASSWORD. Browsers cannot set headers on
// websockets or event streams.
func ByQuery(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		query := r.URL.Query()
		for _, name := range []string{"Token", "token"} {
			if secret := query.Get(name); secret != "" {
				kind := "Bearer "
				if strings.Contains(secret, ":") {
					kind, secret = "Basic ", base64.StdEncoding.EncodeToString([]byte(secret))
				}
				r.Header.Set("Authorization", kind+secret)
				query.Del(name)
				r.URL.RawQuery = query.Encode()
			}
		}
		return next(h, r)
	}
}
