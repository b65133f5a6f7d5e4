package instance

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestOf_DeletedFiles(t *testing.T) {
	type testCase struct {
		maps, want string
		certain    bool
	}
	fakehost.Each(t, map[string]testCase{
		"in place":       {maps: "/usr/lib/libx.so.3"},
		"replaced":       {"/usr/lib/libx.so.3 (deleted)", "/usr/lib/libx.so.3", true},
		"by dpkg":        {"/usr/lib/libx.so.3.dpkg-new (deleted)", "/usr/lib/libx.so.3", true},
		"by rpm":         {"/usr/lib/libx.so.3;65f1a2b3 (deleted)", "/usr/lib/libx.so.3", true},
		"renamed":        {"/usr/lib/libx.so.2.1 (deleted)", "/usr/lib/libx.so.2.1", false},
		"unpacked":       {maps: "/opt/db/tmp/libjna.so (deleted)"},
		"temporary":      {maps: "/tmp/libjna.so (deleted)"},
		"shared memory":  {maps: "/dev/shm/PostgreSQL.1 (deleted)"},
		"data":           {maps: "/opt/db/data/segment.1 (deleted)"},
		"below /srv":     {"/srv/libx.so (deleted)", "/srv/libx.so", false},
		"rewritten data": {maps: "/var/lib/db/index (deleted)"},
		"cache":          {maps: "/usr/lib/gconv-modules.cache (deleted)"},
		"adopted":        {maps: "/opt/trees/libx.so (deleted)"},
	}, func(h *fakehost.Host, c testCase) {
		const unpacked = "/opt/db/tmp/libjna.so (deleted)"
		pid := h.Process(fakehost.Process{Maps: c.maps, Writes: unpacked})
		h.Files("/usr/lib/libx.so.3", "/srv/libx.so", "/var/lib/db/index", "/usr/lib/gconv-modules.cache", unpacked)
		got := LoadedCode([]int{pid}, nil, "/opt/trees")
		fakehost.Equal(h, got.Replaced, c.want)
		fakehost.Equal(h, got.Certain, c.certain)
	})
}

func TestSources(t *testing.T) {
	type testCase struct{ program, args, want string }
	const python = "/usr/lib/python3/dist-packages/"
	fakehost.Each(t, map[string]testCase{
		"imports":        {"python3.11", "/usr/bin/python3 -u /usr/bin/tool", "tool six.py loader.py"},
		"launcher":       {"python3.11", "python3 /usr/bin/patroni /etc/passwd", "patroni etcd.py loader.py"},
		"module":         {"python3", "python3 -m patroni.ctl", "etcd.py loader.py"},
		"virtualenv":     {"python3", "/opt/env/bin/python -m yaml", "own.py"},
		"WSGI server":    {"python3", "python3 /usr/bin/gunicorn -b :80 six:app", "gunicorn six.py"},
		"process title":  {"python3", "gunicorn: master [yaml.wsgi:app]", "loader.py"},
		"own directory":  {"python3", "python3 /usr/bin/gunicorn --pythonpath=/srv/shop shop", "gunicorn shop.py"},
		"node":           {"node", "node /opt/app/bin/a.js", "a.js index.js b.js main.js"},
		"perl":           {"perl", "perl /usr/bin/node.pl", "node.pl Server.pm"},
		"shell":          {"dash", "/bin/sh /usr/bin/tool", "tool"},
		"no interpreter": {"cat", "cat /usr/bin/tool", ""},
	}, func(h *fakehost.Host, c testCase) {
		h.Files("/usr/bin/python3=ELF", "/usr/bin/tool=import os, six as s\ndef f():\n  from yaml.a import unused\n# import patroni",
			"/usr/bin/patroni=load_entry_point()", python+"patroni/dcs/etcd.py=from . import unused\nimport yaml",
			python+"yaml/loader.py=import yaml", python+"yaml/tests/a.py=import unused", python+"six.py=pass", python+"unused.py=pass",
			"/opt/env/lib/python3.11/site-packages/yaml/own.py=pass",
			"/usr/bin/gunicorn=run()", "/srv/shop/shop.py=pass", `/opt/app/bin/a.js=const v = require('vv'), b = require("../b.js")`,
			"/opt/app/b.js=import {x} from '@s/own'", "/opt/app/node_modules/@s/own/main.js=1", "/usr/share/nodejs/vv/index.js=1",
			"/usr/bin/node.pl=use Net::Server;", "/usr/share/perl5/Net/Server.pm=1;", "/usr/share/perl5/Net/DNS.pm=1;")
		pid := h.Process(fakehost.Process{Exe: "/usr/bin/" + c.program, Args: c.args})
		var names []string
		for _, file := range sources(pid, c.program, strings.Fields(c.args)) {
			names = append(names, filepath.Base(file))
		}
		fakehost.Equal(h, strings.Join(names, " "), c.want)
		fakehost.Equal(h, LoadedCode([]int{pid}, nil, "/opt/trees").Replaced != "", c.want != "") // the process began at the boot
	})
}
