package installer

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// debTools are shell functions. `deb NAME VERSION [SCRIPT]` builds a package with /var/opt/NAME/version; SCRIPT runs in its tree.
const debTools = `export DEBIAN_FRONTEND=noninteractive
put() { mkdir -p "$(dirname "$1")"; echo "$2" >"$1"; }
field() { echo "$1" >>DEBIAN/control; }
hook() { printf '#!/bin/sh -e\n%s\n' "$2" >DEBIAN/$1; chmod +x DEBIAN/$1; }
helper() { for s in preinst postinst postrm; do hook $s "dpkg-maintscript-helper $* -- \"\$@\""; done; }
deb() (
	cd "$(mktemp -d)"; chmod 755 .; mkdir DEBIAN; put var/opt/$1/version $2
	printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: none\n more\n' $1 $2 >DEBIAN/control
	eval "$3"
	[ ! -d etc ] || find etc -type f -printf '/%p\n' >>DEBIAN/conffiles
	dpkg-deb -Znone --build . /var/debs/$1_$2_all.deb
)
offer() (
	cd /var/debs; rm -f /var/lib/apt/lists/*Packages*
	for f in *.deb; do
		dpkg-deb --field $f; printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' $f $(stat -c %s $f) "$(sha256sum <$f)"
	done >Packages
)
is() { [ "$(cat "$1")" = "$2" ]; }
`

// hostState lists what an undo must bring back.
const hostState = `dpkg --audit; dpkg --verify | grep -v '^missing  */' | sort; apt-mark showauto
dpkg-query --show --showformat '${db:Status-Status} ${Package} ${Version}\n' | grep -v ^config-files
find /var/opt /etc/app -type d -o -name '*.dpkg-*' -o -name '*.ucf-*' -o -printf '%p %m %U %n %l\n' -type f -exec md5sum {} + | sort`

// undoStory is a patch and its undo. Its scripts may use debTools.
type undoStory struct {
	old, setUp, next string // the old debs are installed, and are then only in /var/old
	config           system.Config
	way              way
	fails            string // a part of the patch's failure
	stays            string // a part of the plan; without it and want, the host must end as it began
	meanwhile        string // between the patch and the undo
	want             string // a part of the undo's changes, the names that stay and its warnings, or of its error
	check            string
	later, lastCheck string // the debs of a further patch
}

func (h *realHost) patchKeeping(s undoStory) {
	h.sh(debTools + s.next + "\noffer")
	changes, _, err := h.freeze(s.way)
	h.Check(err)
	for _, run := range []string{"", "run"} {
		h.Check(undo.Keep(h.Context(), h.patch, s.config, undo.Kept{Run: run}, changes, nil))
		k, _, err := undo.Prepared(h.patch, s.config)
		h.Check(err)
		h.Says(fmt.Sprint(k.Stays()), cmp.Or(s.stays, "[]"))
	}
	h.Says(h.install(changes), s.fails)
	h.sh("rm /var/debs/*.deb")
}

func (h *realHost) undo() string { return h.undoChosen(undo.Choice{}) }

func (h *realHost) undoChosen(choice undo.Choice) string {
	defer func(p pkgmgr.Patch) { h.patch = p }(h.patch)
	h.patch = undo.Patch(pkgmgr.Patch{Dir: system.PatchDir + "/undo", Manager: h.patch.Manager})
	h.Files("-"+h.patch.Dir, h.patch.File("units"))
	changes, leftOut, err := undo.Resolve(h.Context(), h.patch, h.config, choice)
	if err != nil {
		return err.Error()
	}
	if failure := h.install(changes); failure != "" {
		return failure + h.Read(h.patch.File("install.log"))
	}
	warnings, err := SetAside(h.Context(), h.patch, changes)
	h.Check(err)
	return strings.ReplaceAll(fmt.Sprint(describe(changes), leftOut, warnings), "?", "")
}

func (h *realHost) setUpUndo(s undoStory) {
	h.debian(nil)
	h.Files(system.PatchDir+"/", "/var/debs/", "/var/old/", "/etc/app/own", "/etc/apt/sources.list=deb [trusted=yes] copy:/var/debs ./")
	h.sh("rm -r /var/repo/every; ln -s /var/debs /var/repo/every")
	h.sh(debTools + cmp.Or(s.old, "deb app 1") + "\ndpkg -i /var/debs/*; mv /var/debs/* /var/old\n" + s.setUp)
}

func (h *realHost) playUndo(s undoStory) {
	h.setUpUndo(s)
	h.config.UndoAnySeries = s.config.UndoAnySeries
	h.config.UndoExclude = s.config.UndoExclude
	before := h.sh(hostState)
	s.next = cmp.Or(s.next, "deb app 2")
	h.patchKeeping(s)
	h.sh(debTools + s.meanwhile)
	h.Says(h.undo(), cmp.Or(s.want, "] [] []"))
	if s.want == "" {
		fakehost.Equal(h.Host, h.sh(hostState), before)
		h.Says(h.undo(), "[] [] []")
	}
	h.sh(debTools + s.check)
	if s.later != "" {
		h.patchKeeping(undoStory{next: s.later})
		h.sh(debTools + s.lastCheck)
	}
}

const (
	inCache     = "cp /var/old/* /var/cache/apt/archives;"
	notRepacked = "rmdir " + undo.KeptDir + keptRepack + ";"
)

func TestRealUndo_Files(t *testing.T) {
	const rich = `deb app 1 'cd var/opt/app; put a a; ln a hard; ln -s a soft; put "$(printf "long name %0120d" 0)" x; put suid x
		chown 7:7 suid; chmod 4750 suid; put doc x; put lib/x x; mkdir data; put moved x; cd -'; deb app.x 1 'hook preinst :'`
	onRealHosts(t, apt.Manager{}, map[string]undoStory{
		"repack": {old: rich, next: "deb app 2 'mkdir var/opt/app/data; put var/opt/app/lib/x y'",
			setUp: `cd /var/opt/app; put /etc/dpkg/dpkg.cfg path-exclude=$PWD/doc; rm doc; apt-mark auto app
				mv lib data ..; ln -s ../lib ../data .; put data/rows 1
				dpkg-divert --local --rename $PWD/moved; put moved mine; dpkg-statoverride --update --add root root 600 $PWD/version`,
			check: "cd " + undo.KeptDir + "; [ $(stat -c %a .) = 700 ]; dpkg-deb -c repacked/* | grep '^d.*/data'"},
		"cache":         {setUp: inCache, check: notRepacked},
		"damaged cache": {setUp: inCache + "truncate -s -9000 /var/cache/apt/archives/*.deb"},
		"other build":   {setUp: "deb app 1 'put var/opt/app/version other'"},
		"archive":       {setUp: "cp /var/old/* /var/debs", check: notRepacked},
		"offline":       {way: fromDebs},
		"changed file": {setUp: "put /var/opt/app/version mine",
			stays: "no source has its deb, and /var/opt/app/version was changed", want: "[] [app]"},
		"changed mode": {setUp: inCache + "chmod 600 /var/opt/app/version", want: "/var/opt/app/version (was 600 0:0)"},
		"damaged deb":  {meanwhile: "truncate -s 9 " + undo.KeptDir + keptRepack + "*", want: "is damaged"},
		"no space":     {old: `deb app 1 'field "Installed-Size: 9000000000"'`, stays: "MiB are free", want: "[] [app]"},
		"space for one": {old: `deb app 1 'field "Installed-Size: 9000000000"'; deb zoo 1`, next: "deb app 2; deb zoo 2",
			stays: "MiB are free", want: "[zoo=1] [app]"},
		"moved file": {old: "deb app 1 'put var/opt/x 1'; deb zoo 1",
			next: `deb app 2; deb zoo 2 'put var/opt/x 2; field "Replaces: app (<< 2)"'`},
		"failed postinst": {old: `deb app 1 'field "Depends: lib (= 1)"'; deb lib 1`, fails: "apt-get failed",
			next: `deb app 2 'field "Depends: lib (= 2)"'; deb lib 2 'hook postinst false'`},
		"failed preinst": {old: `deb app 1 'field "Depends: lib (= 1)"'; deb lib 1`, fails: "apt-get failed",
			next: `deb app 2 'field "Depends: lib (= 2)"'; deb lib 2 'hook preinst false'`},
		"killed dpkg": {next: `deb app 2 'hook preinst "kill -9 \$PPID"'`, fails: "apt-get failed"},
	}, (*realHost).playUndo)
}

func TestRealUndo_RewrittenByScript(t *testing.T) {
	story := undoStory{old: "deb app 1 'put etc/app/conf 1'", setUp: "put /etc/app/conf mine",
		next: `deb app 2 'put etc/app/conf 2; hook postinst "echo migrated >/etc/app/conf"'`}
	edited, daemons := story, story
	edited.meanwhile = "sleep 0.1; put /etc/app/conf later"
	edited.want = "[app=1]"
	edited.check = "is /etc/app/conf later"
	daemons.setUp += "; chown 7 /etc/app/conf"
	daemons.want = "[app=1]"
	daemons.check = "is /etc/app/conf migrated"
	onRealHosts(t, apt.Manager{}, map[string]undoStory{"put back": story, "edited since": edited, "a daemon's": daemons}, (*realHost).playUndo)
}

func TestRealUndo_Configuration(t *testing.T) {
	three := func(v string) string {
		return "deb app " + v + " 'for f in edited deleted plain; do put etc/app/$f $2; done'"
	}
	const (
		edit    = "put /etc/app/edited mine; rm /etc/app/deleted;"
		retires = ` 'helper rm_conffile /etc/app/edited 2~'`
		renames = ` 'put etc/app/new 1; helper mv_conffile /etc/app/edited /etc/app/new 2~'`
		adds    = ` 'put etc/app/added $2'`
	)
	all := map[string]undoStory{}
	for name, s := range map[string]undoStory{
		"edited": {next: three("2"), later: three("3"), lastCheck: "cd /etc/app; is edited mine; is plain 3; [ ! -e deleted ]"},
		"retired": {next: "deb app 2" + retires, meanwhile: "[ ! -e /etc/app/edited ]",
			later: three("3"), lastCheck: "is /etc/app/edited mine"},
		"renamed": {next: "deb app 2" + renames, later: "deb app 3" + renames, lastCheck: "is /etc/app/new mine"},
		"added":   {next: "deb app 2" + adds, later: "deb app 3" + adds, lastCheck: "is /etc/app/added 3"},
	} {
		s.old, s.setUp = three("1"), edit
		all[name+", repacked"] = s
		s.setUp += inCache
		all[name+", cached"] = s
	}
	onRealHosts(t, apt.Manager{}, all, (*realHost).playUndo)
}

func TestRealUndo_Sets(t *testing.T) {
	const (
		daemon = ` 'put etc/init.d/app x'`
		needs  = `deb app 2 'field "Depends: new"'; deb new 1 `
	)
	onRealHosts(t, apt.Manager{}, map[string]undoStory{
		"added package": {next: needs + "'put etc/app/new x'"},
		"no purge of data": {next: needs + `'hook postrm "[ \$1 != purge ] || rm /var/rows"'`,
			meanwhile: "put /var/rows 1", check: "is /var/rows 1"},
		"added and needed": {next: needs, meanwhile: `deb mine 1 'field "Depends: new"'; dpkg -i /var/debs/*.deb`, want: "[app=1] [new]"},
		"conflict":         {meanwhile: `deb mine 1 'field "Conflicts: app (<< 2)"'; dpkg -i /var/debs/*.deb`, want: "would remove mine"},
		"held":             {meanwhile: "apt-mark hold app", want: "[] [app]"},
		"changed again":    {meanwhile: "deb app 3; dpkg -i /var/debs/*.deb", want: "[] [app]"},
		"pinned":           {meanwhile: pinCommand("app", "version 1", -1)},
		"daemon":           {old: "deb app 1.1.0" + daemon, next: "deb app 1.2.0", stays: "series 1.1 to 1.2", want: "[] [app]"},
		"daemon, allowed":  {old: "deb app 1.1.0" + daemon, next: "deb app 1.2.0", config: system.Config{UndoAnySeries: []string{"a*"}}},
		"excluded": {old: "deb app 1; deb zoo 1", next: "deb app 2; deb zoo 2", config: system.Config{UndoExclude: []string{"a*"}},
			stays: "undo-exclude", want: "[zoo=1] [app]"},
		"database": {config: system.Config{UndoAnySeries: []string{"*"}},
			old: "deb mariadb-server 10.11.1; for p in app client lib plugin; do deb $p 1; done",
			next: `deb mariadb-server 11.4.1 'field "Depends: lib (>= 2)"; field "Breaks: plugin (<< 2)"'
				deb client 2 'field "Source: mariadb-server"'; for p in app lib plugin; do deb $p 2; done`,
			stays: "[lib] needed by mariadb-server 11.4.1} {[mariadb-server] the step from series 10.11 to 11.4",
			want:  "[app=1] [client lib mariadb-server plugin]"},
	}, (*realHost).playUndo)
}

func TestRealUndo_Generations(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]undoStory{"second patch": {}}, func(h *realHost, s undoStory) {
		h.setUpUndo(s)
		h.patchKeeping(undoStory{next: "deb app 2"})
		h.patchKeeping(undoStory{next: "deb app 3"})
		fakehost.Equal(h.Host, h.sh("cd "+undo.KeptDir+"; echo */*.deb"), "debs/app_2_all.deb debs/app_3_all.deb")
		h.config.Before = "false"
		h.patchKeeping(undoStory{next: "deb app 4", fails: "'before' command"})
		h.config.Before = ""
		status, err := undo.Status(h.Context(), h.config)
		h.Check(err)
		h.Says(fmt.Sprint(describe(status.Packages)), "[app=3?]")
		h.Says(h.undo(), "[app=2] [] []")
	})
}

func TestRealUndo_LostJustBefore(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]error{"1.5": undo.ErrJustLost, "2": nil}, func(h *realHost, want error) {
		h.setUpUndo(undoStory{})
		h.sh(debTools + "deb app 2; offer")
		changes, _, err := h.freeze(everything)
		h.Check(err)
		h.Check(undo.Keep(h.Context(), h.patch, h.config, undo.Kept{Run: "run"}, changes, nil))
		version := path.Base(h.Name())
		h.sh(debTools + "deb app " + version + "; dpkg -i /var/debs/app_" + version + "_all.deb")
		fakehost.Equal(h.Host, writeScripts(h.Context(), h.patch, h.config, changes), want)
		h.Check(writeScripts(h.Context(), h.patch, h.config, changes)) // an older theseusd just asks again
	})
}
