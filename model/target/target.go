// Package target carries the name of the upgrade that a request is meant for, from the
// API to the code that acts on the upgrade. The name is its ID, or the digest of its package.
package target

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// Header is the request header that holds the name.
const Header = "X-Theseus-Upgrade"

var form = lazyregexp.New(`^(sha256:[0-9a-f]{64}|[0-9A-Za-z-]{1,64})$`)

// Valid reports whether name has the form of an ID, or sha256:<hex>.
func Valid(name string) bool { return form.MatchString(name) }

type key struct{}

// With returns a context whose actions apply only to the named upgrade.
func With(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, key{}, name)
}

// Name returns the name in ctx, or "".
func Name(ctx context.Context) string {
	name, _ := ctx.Value(key{}).(string)
	return name
}

// Names reports whether name is a run's whole or short ID, or the digest of its package.
func Names(name string, up *model.Upgrade) bool {
	return Is(name, up.ID) || Is(name, up.RunID()) || name == "sha256:"+up.Archive.Digest
}

// CheckRun returns a conflict if ctx names another run than up.
func CheckRun(ctx context.Context, up *model.Upgrade) error {
	if Names(Name(ctx), up) {
		return nil
	}
	return Check(ctx, up.Archive)
}

// Check returns a conflict if ctx names an upgrade whose package is not the given one.
func Check(ctx context.Context, a model.Archive) error {
	name, named := ctx.Value(key{}).(string)
	if !named || name == "sha256:"+a.Digest {
		return nil
	}
	if !strings.HasPrefix(name, "sha256:") {
		return model.Problemf(model.Conflict, "the run %s is not open: nothing was changed; see `theseus run list`", name)
	}
	return Mismatch(name, a.Version, "sha256:"+a.Digest)
}

// Mismatch returns the error for a request that names an upgrade other than the current one.
func Mismatch(wanted, version, found string) error {
	return model.Problemf(model.Conflict, "the request is for the upgrade to package %s, but the cluster now has %s (%s): nothing was changed; inspect it with `theseus system upgrade status`",
		wanted, version, found)
}
