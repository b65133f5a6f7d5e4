package system

import (
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// databases holds, by the files of an extension, the program that loads it.
var databases = []struct{ extension, server *lazyregexp.Regexp }{
	{lazyregexp.New(`/(postgresql|pgsql[^/]*)/(.*/)?(extension/[^/]+\.control|lib/[^/]+\.so)$`), lazyregexp.New(`/postgres$`)},
	{lazyregexp.New(`/(mysql|mariadb)/plugin/[^/]+\.so$`), lazyregexp.New(`/(mysqld|mariadbd)$`)},
	{lazyregexp.New(`/(redis|valkey)/modules/[^/]+\.so$`), lazyregexp.New(`/(redis|valkey)-(server|check-rdb)$`)},
}

// IsExtension reports whether a file is an extension of a database.
func IsExtension(file string) bool {
	for _, d := range databases {
		if d.extension.MatchString(file) {
			return true
		}
	}
	return false
}

// Extends reports whether one of files is an extension for a program. A database may load it only for some queries.
func Extends(files map[string]bool, program string) bool {
	for _, d := range databases {
		if !d.server.MatchString(program) {
			continue
		}
		for file := range files {
			if d.extension.MatchString(file) {
				return true
			}
		}
	}
	return false
}
