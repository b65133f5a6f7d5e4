package binary

import (
	"os"
	"testing"
)

func TestInherited_StrictParsing(t *testing.T) {
	for _, text := range []string{
		`{"v":2,"fds":{}}`, `{"v":1,"fds":{},"later":1}`, `{"v":1,"fds":{"api":1}}`, `{"v":1,"fds":{"api":-1}}`, `x`, ``,
		`{"v":1,"fds":{"api":1000000}}`,
	} {
		t.Setenv(inheritVariable, text)
		if in, err := Inherited(); err == nil {
			t.Errorf("%q was read: %+v", text, in)
		}
		if _, there := os.LookupEnv(inheritVariable); there {
			t.Errorf("%q: it is in the environment still", text)
		}
	}
	in, err := Inherited()
	if err != nil || in.File("api") != nil {
		t.Errorf("a first start inherits %+v, %v", in, err)
	}
}
