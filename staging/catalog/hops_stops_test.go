package catalog

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// hopsRelease parses "1.1.0 form needs:size@1.0.5": a version, its migrations, and those that it requires.
func hopsRelease(text string) staging.Facts {
	words := strings.Fields(text)
	facts := staging.Facts{Version: words[0], Rules: &model.Rules{Migrations: map[string]string{}}}
	for _, word := range words[1:] {
		if need, is := strings.CutPrefix(word, "needs:"); is {
			name, version, _ := strings.Cut(need, "@")
			facts.Rules.Migrations[name] = version
		} else {
			facts.Migrations = append(facts.Migrations, model.Migration{Name: word})
		}
	}
	return facts
}

func TestPlan_RequiredStops(t *testing.T) {
	for name, c := range map[string]struct {
		catalog string // the first release is running, and the last is the target; ~ marks another channel
		want    string
	}{
		"none":                        {"1.0.0, 1.1.0, 1.1.1", "1.1.1"},
		"before a patch":              {"1.0.0, 1.1.0 form, 1.1.1", "1.1.0 1.1.1"},
		"before a major":              {"1.0.0, 1.1.0, 1.2.0 form, 1.2.1, 1.3.0, 2.0.0", "1.1.0 1.2.0 2.0.0"},
		"in a patch":                  {"1.0.0, 1.0.1 form, 1.0.2, 1.1.0", "1.0.1 1.1.0"},
		"in the target":               {"1.0.0, 1.1.0, 1.1.1 form", "1.1.1"},
		"a patch repeats it":          {"1.0.0, 1.1.0 form, 1.1.1 form, 1.1.2, 1.2.0", "1.1.1 1.2.0"},
		"the target repeats it":       {"1.0.0, 1.1.0 form, 1.1.1 form", "1.1.1"},
		"a patch repeats a part":      {"1.0.0, 1.1.0 form size, 1.1.1 form", "1.1.0 1.1.1"},
		"another comes between":       {"1.0.0, 1.1.0 form, 1.1.1 size, 1.1.2 form", "1.1.0 1.1.1 1.1.2"},
		"another line reuses it":      {"1.0.0, 1.1.0 form, 2.0.0 form", "1.1.0 2.0.0"},
		"the running release had it":  {"1.1.0 form, 1.1.1 form, 1.2.0", "1.2.0"},
		"in an unstable release":      {"1.0.0, 1.1.0, ~1.1.1 form, 1.1.2", "the catalog has no stable package of theseus 1.1.1"},
		"a withdrawn one is repeated": {"1.0.0, ~1.1.0 form, 1.1.1 form, 1.2.0", "1.1.1 1.2.0"},
		"an unstable one repeats it":  {"1.0.0, 1.1.0 form, ~1.1.1 form, 1.2.0", "1.1.0 1.2.0"},
		"required, and in catalog":    {"1.0.0, 1.1.0 form, 1.1.1 needs:form@1.1.0", "1.1.0 1.1.1"},
		"required, and in a patch":    {"1.0.0, 1.1.1 form, 1.1.2 needs:form@1.1.0", "1.1.1 1.1.2"},
		"required, and passed":        {"1.1.0, 1.1.1 needs:form@1.1.0", "1.1.1"},
		"required, and not to be had": {"1.0.0, 1.1.1 needs:form@1.1.0", "the catalog has no stable package of theseus 1.1.0"},
	} {
		var releases []staging.Facts
		var versions []string
		unstable := map[string]bool{}
		for text := range strings.SplitSeq(c.catalog, ", ") {
			r := hopsRelease(strings.TrimPrefix(text, "~"))
			releases = append(releases, r)
			if unstable[r.Version] = text[0] == '~'; !unstable[r.Version] {
				versions = append(versions, r.Version)
			}
		}
		from := versions[0]
		items := WithStops(stopsAmong(withoutReplaced(releases, unstable), from), theseus(versions...))
		path, _, err := PlanHops(Position{Theseus: from}, items[0], items)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %s", name, err, c.want)
			}
			continue
		}
		var got []string
		for _, h := range path {
			got = append(got, h.Item.Version)
		}
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: the path is %s, want %s", name, got, c.want)
		}
	}
}
