package port

import (
	"context"
	"net/http"
)

// tagHeader carries metadata for a call whose body format has no field for it.
const tagHeader = "Theseus-Tag"

type tagKey struct{}

// Tag returns the tag that the caller passed to PostOnce, or "" for other calls.
func Tag(ctx context.Context) string {
	tag, _ := ctx.Value(tagKey{}).(string)
	return tag
}

func withTag(ctx context.Context, r *http.Request) context.Context {
	return context.WithValue(ctx, tagKey{}, r.Header.Get(tagHeader))
}
