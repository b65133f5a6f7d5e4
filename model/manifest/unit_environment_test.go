package manifest

import (
	"strings"
	"testing"
)

func TestUnitEnvironment_Field(t *testing.T) {
	const field = "unit-environment: true\n"
	packed, err := Parse(mustParse(t, field+several, "").Format())
	if err != nil || !packed.Services[0].UnitEnvironment || packed.Services[1].UnitEnvironment {
		t.Errorf("only the service with a unit inherits the field: got %+v, %v", packed, err)
	}
	registered, err := ParseRegistered(packed.Services[0].asRegistered(), "redis", nil)
	if err != nil || !registered.UnitEnvironment {
		t.Errorf("the registration is %+v, %v", registered, err)
	}
	noUnit := strings.Replace(minimal, "unit: pg.service", "start: a\nstop: b", 1)
	_, err = ParseSource([]byte(field+noUnit), "")
	if err == nil || !strings.HasPrefix(err.Error(), `line 1, field "unit-environment": a service with start and stop`) {
		t.Errorf("without a unit: %v", err)
	}
}

// asRegistered formats a package's service as a registration.
func (s Service) asRegistered() []byte {
	delete(s.Commands, Backup)
	return s.FormatRegistered()
}

func TestSwitches_Spellings(t *testing.T) {
	spellings := map[string]bool{"True": true, "TRUE": true, "yes": true, "On": true, "False": false, "no": false}
	for text, want := range spellings {
		s := mustParse(t, "unit-environment: "+text+"\nstop-early: "+text+"\n"+minimal, "").Services[0]
		if s.UnitEnvironment != want || s.StopEarly != want {
			t.Errorf("%s: got %+v", text, s)
		}
	}
	for _, text := range []string{"maybe", "2", `"null"`} {
		_, err := ParseSource([]byte("unit-environment: "+text+"\n"+minimal), "")
		if err == nil || !strings.Contains(err.Error(), "neither true nor false") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
