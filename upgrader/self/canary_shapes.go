package self

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// pathShapes asks a member for the types of its API responses.
const pathShapes = "/upgrade/shapes"

func (p *Canary) answerShapes(ctx context.Context, _ json.RawMessage) (any, error) {
	if p.Shapes == nil {
		return map[string]string{}, nil
	}
	return p.Shapes(ctx)
}

// compareShapes returns findings for the API fields of the previous version that member lacks or returns with
// another type. New fields are fine. compared is false if no member runs the previous version.
func (p *Canary) compareShapes(ctx context.Context, on ledger.Picture, up *model.Upgrade,
	member string) (findings []string, compared bool, err error) {
	older := p.older(on, up, member)
	if p.Shapes == nil || older == "" {
		return nil, false, nil
	}
	var oldShapes, newShapes map[string]string
	var both errgroup.Group
	for id, shapes := range map[string]*map[string]string{older: &oldShapes, member: &newShapes} {
		both.Go(func() error {
			if err := p.ask(ctx, id, pathShapes, struct{}{}, shapes); err != nil {
				return fmt.Errorf("ask %s for its API response shapes: %w", on.Members[id].Name, err)
			}
			return nil
		})
	}
	if err := both.Wait(); err != nil {
		return nil, false, err
	}
	for _, gone := range lostShapes(oldShapes, newShapes) {
		findings = append(findings, fmt.Sprintf("%s: the API of %s is not compatible with clients of %s: %s",
			on.Members[member].Name, on.Members[member].Version, on.Members[older].Version, gone))
	}
	return findings, true, nil
}

// older returns a member that runs a different image than the canary, preferably this one, or "".
func (p *Canary) older(on ledger.Picture, up *model.Upgrade, canary string) string {
	for _, id := range append([]string{p.Self.ID}, readers(up, canary)...) {
		if m, known := on.Members[id]; known && m.Image != on.Members[canary].Image {
			return id
		}
	}
	return ""
}

// lostShapes describes the fields of oldShapes that newShapes lacks or has with another type. Nulls and empty lists
// on either side carry no type, and are ignored.
func lostShapes(oldShapes, newShapes map[string]string) (lost []string) {
	for at, kind := range oldShapes {
		got, there := newShapes[at]
		switch {
		case kind == "null" || got == "null" || got == kind:
		case !there && parentEmpty(newShapes, at):
		case !there:
			lost = append(lost, at+" is missing")
		default:
			lost = append(lost, fmt.Sprintf("%s is a %s, not a %s", at, got, kind))
		}
	}
	slices.Sort(lost)
	return lost
}

// parentEmpty reports whether the parent of a field path is null or an empty list in newShapes.
func parentEmpty(newShapes map[string]string, at string) bool {
	for cut := strings.LastIndexAny(at, ".["); cut > 0; cut = strings.LastIndexAny(at[:cut], ".[") {
		kind, there := newShapes[at[:cut]]
		list := there && kind == "list" && strings.HasPrefix(at[cut:], "[]")
		if _, some := newShapes[at[:cut]+"[]"]; kind == "null" && there || list && !some {
			return true
		}
		if there {
			return false
		}
	}
	return false
}
