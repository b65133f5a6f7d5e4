package system

import "regexp"

// databases holds, by the files of an extension, the program that loads it.
var databases = []struct{ extension, server *regexp.Regexp }{
	{regexp.MustCompile(`/(postgresql|pgsql[^/]*)/(.*/)?(extension/[^/]+\.control|lib/[^/]+\.so)$`), regexp.MustCompile(`/postgres$`)},
	{regexp.MustCompile(`/(mysql|mariadb)/plugin/[^/]+\.so$`), regexp.MustCompile(`/(mysqld|mariadbd)$`)},
	{regexp.MustCompile(`/(redis|valkey)/modules/[^/]+\.so$`), regexp.MustCompile(`/(redis|valkey)-(server|check-rdb)$`)},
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
