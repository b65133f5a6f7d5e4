package pack

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBuild_MigrationCommands(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.WriteFile(filepath.Join(dir, "manage"), []byte("#!/bin/sh\n"), 0o755),
		os.WriteFile(filepath.Join(dir, "plain"), []byte("#!/bin/sh\n"), 0o644),
		os.WriteFile(filepath.Join(dir, "windows"), []byte("#!/bin/sh\r\n"), 0o755))
	if err != nil {
		t.Fatal(err)
	}
	for command, refusal := range map[string]string{
		"$THESEUS_NEW/opt/shop/manage migrate":         "",
		"cd $THESEUS_NEW/opt && psql -f /etc/shop.sql": "",
		"cat $THESEUS_NEW/opt/shop/*.sql":              "",
		"python3 ${THESEUS_NEW}/opt/shop/manage.py":    `line 10, field "run": /opt/shop/manage.py is not among the files`,
		"/opt/shop/mange fill":                         `line 10, field "run": /opt/shop/mange is not among the files`,
		"/opt/shop/plain":                              `line 10, field "run": /opt/shop/plain is not executable`,
		"/opt/shop/manage migrate":                     "",
		"sh $THESEUS_NEW/opt/shop/plain":               "",
		"true && $THESEUS_NEW/opt/shop/plain":          `line 10, field "run": /opt/shop/plain is not executable`,
		"$THESEUS_NEW/opt/shop/windows":                `line 10, field "run": /opt/shop/windows has Windows line ends`,
		"$THESEUS_NWE/opt/shop/manage":                 `line 10, field "run": this command gets no $THESEUS_NWE`,
		"cat ${THESEUS_BACKUP}/db":                     `line 10, field "run": this command gets no $THESEUS_BACKUP`,
		"if true":                                      `line 10, field "run": sh cannot parse it`,
	} {
		text := "name: shop\nversion: 1.0.0\nunit: shop\nrunning-version: v\nhealthy: h\nfiles: {/opt/shop: dist}\n" +
			"migrations:\n  - name: a\n    phase: expand\n    run: " + command + "\n    check: none"
		text = strings.Replace(text, "dist", dir, 1)
		out := filepath.Join(t.TempDir(), "shop.zip")
		warned := ""
		err := BuildFile(t.Context(), out, "shop.yaml", Options{Text: []byte(text), Warn: func(text string) { warned += text }})
		if warned != "" {
			t.Errorf("%s: the warnings are %q", command, warned)
		}
		_, missing := os.Stat(out)
		switch {
		case refusal == "" && err != nil:
			t.Errorf("%s: %v", command, err)
		case refusal != "" && (err == nil || !strings.Contains(err.Error(), refusal) || missing == nil):
			t.Errorf("%s: got %v, want %s and no package", command, err, refusal)
		}
	}
}
