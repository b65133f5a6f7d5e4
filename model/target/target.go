// Package target carries the name of the upgrade that a request is meant for, from the API to the code that acts on the
// upgrade. The name is its ID, the digest of its package, the name of its package, or NAME@VERSION.
package target

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

const (
	// Header is the request header that holds the name.
	Header = "X-Theseus-Upgrade"
	// ImpliedHeader is "true" if no caller has chosen that name: the client has read it, so that a repeated request
	// cannot act on a later upgrade.
	ImpliedHeader = "X-Theseus-Upgrade-Implied"
)

var form = lazyregexp.New(`^(sha256:[0-9a-f]{64}|[0-9A-Za-z-]{1,64})$`)

// Valid reports whether name has one of the forms.
func Valid(name string) bool { return form.MatchString(name) || IsPackage(name) }

// IsDigest reports whether name has the form sha256:<hex>.
func IsDigest(name string) bool { return strings.HasPrefix(name, "sha256:") }

type key struct{}

type named struct {
	name    string
	implied bool
}

// With returns a context whose actions apply only to the named upgrade.
func With(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, key{}, named{name: name})
}

// Implying is like With for a name that no caller has chosen; see ImpliedHeader.
func Implying(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, key{}, named{name: name, implied: true})
}

// Name returns the name in ctx, or "".
func Name(ctx context.Context) string {
	n, _ := ctx.Value(key{}).(named)
	return n.name
}

// Chosen reports whether the caller has said which upgrade it means.
func Chosen(ctx context.Context) bool {
	n, _ := ctx.Value(key{}).(named)
	return n.name != "" && !n.implied
}

// Names reports whether name is a run's whole or short ID, or names its package.
func Names(name string, up *model.Upgrade) bool {
	return Is(name, up.ID) || Is(name, up.RunID()) || NamesArchive(name, up.Archive)
}

// CheckRun returns a conflict if ctx names another run than up.
func CheckRun(ctx context.Context, up *model.Upgrade) error {
	if name := Name(ctx); name != "" && !Names(name, up) {
		return Mismatch(name, up.Archive)
	}
	return nil
}

// Mismatch returns the error for a request that names another run than the one whose archive is found.
func Mismatch(wanted string, found model.Archive) error {
	if !IsDigest(wanted) {
		return NotOpen(wanted)
	}
	return model.Problemf(model.Conflict, "the request is for the upgrade to package %s, but the cluster now has %s (sha256:%s): "+
		"nothing was changed; inspect it with `theseus system upgrade status`", wanted, found.Version, found.Digest)
}

// NotOpen returns the error for an ID, or the name of a package, that no open run has.
func NotOpen(name string) error {
	return model.Problemf(model.Conflict, "%s is not open: nothing was changed; see `theseus run list`", Title(name))
}

// Title returns what an ID or the name of a package stands for, as in "the upgrade of shop".
func Title(name string) string {
	if IsPackage(name) {
		return "the upgrade of " + name
	}
	return "the run " + name
}
