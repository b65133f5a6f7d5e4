package patch

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

const headerLimit = 8 << 10

// headerLine matches a name and a value in printable ASCII.
var headerLine = lazyregexp.New(`^([A-Za-z0-9_-]+):[ \t]*([!-~][ -~]*)$`)

// ownHeaders describe the request or its connection, so the client sets them.
var ownHeaders = []string{"Accept-Encoding", "Connection", "Content-Encoding", "Content-Length", "Content-Type", "Expect", "Host",
	"Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

// parseHeader reads model.AlertServer.Header. Its errors quote nothing, because any part of a bad line may be a secret.
func parseHeader(text string) (http.Header, error) {
	if len(text) > headerLimit {
		return nil, fmt.Errorf("header: the limit is %d bytes", headerLimit)
	}
	header := http.Header{}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		parts := headerLine.FindStringSubmatch(line)
		if parts == nil {
			return nil, fmt.Errorf("header: line %d is not a header: write one such as X-Scope-OrgID: shop, in printable ASCII", i+1)
		}
		name := http.CanonicalHeaderKey(parts[1])
		if slices.Contains(ownHeaders, name) {
			return nil, fmt.Errorf("header: Theseus sets %s itself: delete line %d", name, i+1)
		}
		if header.Get(name) != "" {
			return nil, fmt.Errorf("header: line %d repeats a name: keep one", i+1)
		}
		header.Set(name, parts[2])
	}
	if text != "" && len(header) == 0 {
		return nil, errors.New("header: it is blank: write one such as X-Scope-OrgID: shop")
	}
	return header, nil
}
