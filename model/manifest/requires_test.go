package manifest

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
)

func TestRequires_Packed(t *testing.T) {
	const text = "requires:\n  memory: 4GiB\n  disk: 512MiB\n  backup: 24h\n  companions: {pg: 15.20, ssh: '>= 9.2p1'}\n"
	want := &model.Rules{Memory: 4 << 30, Disk: 512 << 20, Backup: 24 * time.Hour,
		Companions: map[string]string{"pg": "15.20", "ssh": ">= 9.2p1"}}
	packed, err := Parse(mustParse(t, text+several, "").Format())
	if diff := cmp.Diff(want, packed.Requires); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	if _, err := ParseForRegistration([]byte(text+minimal), "pg", nil); err != nil {
		t.Errorf("a registration does not drop the field: %v", err)
	}
}

func TestRequires_Refusals(t *testing.T) {
	for value, want := range map[string]string{
		"":                               `"requires": expected fields below it`,
		"{memory: 4GB}":                  `"requires.memory": it must be a size`,
		"{disk: [1GiB]}":                 `"requires.disk": expected a string`,
		"{backup: 0s}":                   `"requires.backup": it must be a duration`,
		"{cpus: 2}":                      `"requires.cpus": there is no such field`,
		"{migrations: {a: 1.0.0}}":       `"requires.migrations": only a package of Theseus itself`,
		"{companions: [redis]}":          `"requires.companions": expected fields below it`,
		"{companions: {redis: new}}":     `"requires.companions.redis": "new" is not a range`,
		"{companions: {'a b': 1.x}}":     `"requires.companions.a b": this is not a name`,
		"{companions: {pg: 15.x}}":       `"requires.companions.pg": this service is in the package`,
		"{companions: {a: 1.x, a: 2.x}}": `"a": it is already set`,
	} {
		_, err := ParseSource([]byte("requires: "+value+"\n"+minimal), "")
		if err == nil || !strings.HasPrefix(err.Error(), "line 1, field "+want) {
			t.Errorf("%s: got %v, want %s", value, err, want)
		}
	}
}
