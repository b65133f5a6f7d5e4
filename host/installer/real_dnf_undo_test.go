package installer

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// rpmTools are shell functions. `pkg NAME VERSION [SCRIPT]` builds an rpm with /var/opt/NAME/version; SCRIPT runs in its tree.
const rpmTools = `
put() { mkdir -p "$(dirname "$1")"; echo "$2" >"$1"; }
field() { echo "$1" >>../fields; }
section() { printf '%%%s\n%s\n' "$1" "$2" >>../sections; }
file() { put ".$1" "$2"; echo "$3 $1" >>../files; }
pkg() (
	cd "$(mktemp -d)"; touch fields sections files; mkdir tree; cd tree; arch=noarch
	file /var/opt/$1/version $2 ''; echo "%dir /var/opt/$1" >>../files
	eval "$3"; cd ..
	{
		printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: none\nLicense: none\nAutoReqProv: no\n' $1 $2
		cat fields; printf '%%description\n%%install\ncp -a %s/tree/. %%{buildroot}\n' $PWD; cat sections; echo %files; cat files
	} >spec
	rpmbuild --quiet -bb --target $arch --define '_rpmdir /var/repo' --define '_build_name_fmt %%{NVRA}.rpm' spec
)
is() { [ "$(cat "$1")" = "$2" ]; }
`

// rpmState lists what an undo must bring back.
const rpmState = `rpm --query --all | sort; rpm --verify --all --nomtime | sort
find /var/opt /etc/app -type d -o -name '*.rpmnew' -o -name '*.rpmsave' -o -printf '%p %m %U\n' -exec md5sum {} + | sort`

// setUpRPMs installs some rpms, which stay in the repository.
func (h *realHost) setUpRPMs(old string) {
	h.Files("/etc/rpm/macros=%_dbpath /var/lib/rpm\n%__spec_install_post %{nil}\n%__check_files %{nil}\n%_buildhost none\n",
		"/etc/dnf/vars/releasever=9", "/etc/dnf/dnf.conf=[main]\npluginpath=/var/plugins\nbest=True\n", "/var/plugins/", "/var/log/",
		"/etc/dnf/plugins/versionlock.conf=[main]\nenabled=1\nlocklist="+locks, locks, system.PatchDir+"/", "/etc/app/own", "/var/repo/",
		"/etc/yum.repos.d/main.repo=[main-repo]\nname=none\nbaseurl=file:///var/repo\n")
	h.sh(rpmTools + `cp /usr/lib/python3*/*-packages/dnf-plugins/versionlock.py /var/plugins
		pkg base 1 'field "Provides: /bin/sh"'
		` + old + "\nrpm --install /var/repo/*.rpm")
	h.config.PackageManager = "dnf"
}

// keepRPMs freezes a patch with some new rpms, and returns it with its plan. That must be the same in a dry run.
func (h *realHost) keepRPMs(run, next string) (changes []model.PackageChange, stays string) {
	h.sh(rpmTools + next + "\ncreaterepo_c --no-database /var/repo")
	changes, _, err := h.freeze(everything)
	h.Check(err)
	var plans []string
	for _, run := range []string{"", run} {
		h.Check(undo.Keep(h.Context(), h.patch, h.config, undo.Kept{Run: run}, changes, nil))
		k, current, err := undo.Prepared(h.patch, h.config)
		h.Check(err)
		fakehost.Equal(h.Host, current, true)
		plans = append(plans, fmt.Sprint(k.Stays()))
	}
	fakehost.Equal(h.Host, plans[1], plans[0])
	h.Check(undo.NoteLineage(h.patch, run, host.Lineage{Patch: run[:1]}))
	return changes, plans[1]
}

// patchRPMs installs a patch that can be undone wholly, and empties the repository. It returns the failure.
func (h *realHost) patchRPMs(run, next string) string {
	changes, stays := h.keepRPMs(run, next)
	fakehost.Equal(h.Host, stays, "[]")
	defer h.sh("rm -r /var/repo/*")
	return h.install(changes)
}

func (h *realHost) playRPMUndo(s undoStory) {
	h.config = s.config
	h.setUpRPMs(cmp.Or(s.old, "pkg app 1"))
	h.sh(rpmTools + s.setUp)
	before := h.sh(rpmState)
	changes, stays := h.keepRPMs("a", cmp.Or(s.next, "pkg app 2"))
	h.Says(stays, cmp.Or(s.stays, "[]"))
	h.Says(h.install(changes), s.fails)
	h.sh(rpmTools + "rm -r /var/repo/*\n" + s.meanwhile)
	h.Says(h.undo(), cmp.Or(s.want, "] [] []"))
	if s.want == "" {
		fakehost.Equal(h.Host, h.sh(rpmState), before)
		h.Says(h.undo(), "[] [] []")
	}
	h.sh(rpmTools + s.check)
}

// inModule builds version $v of app as a part of a module's stream.
const inModule = `pkg app $v "field 'ModularityLabel: app:1:$v:c'"
cat >/var/repo/app-$v.modulemd.yaml <<END
---
document: modulemd
version: 2
data: {name: app, stream: "1", version: $v, context: c, arch: noarch, summary: none, description: none, license: {module: [MIT]},
  artifacts: {rpms: ["app-0:$v-1.noarch"]}}
...
END
`

func TestRealDnfUndo_Packages(t *testing.T) {
	const twins = `pkg lib $v arch=x86_64; pkg lib $v arch=i686; pkg app $v "field 'Epoch: $v'"`
	onRealHosts(t, dnf.Manager{}, map[string]undoStory{
		"epoch and two architectures": {old: "v=1; " + twins, next: "v=2; " + twins},
		"added, renamed and moved": {old: `pkg app 1 'file /var/opt/moved 1'; pkg old 1 'file /var/opt/both 1'`,
			next: `pkg app 2 'field "Requires: new"'; pkg new 1 'field "Requires: app = 2"; file /var/opt/moved 2'
				pkg heir 2 'field "Obsoletes: old < 2"; file /var/opt/both 2'`},
		"failed scriptlets": {fails: "POSTIN",
			next: `pkg app 2 'field "Requires: new, more"; section post false; section preun false'
				pkg new 1 'section preun false'; pkg more 1`,
			meanwhile: "echo localpkg_gpgcheck=1 >>/etc/dnf/dnf.conf"},
		"module": {old: "v=1; " + inModule, next: "v=2; " + inModule,
			setUp: "createrepo_c /var/repo; echo module_platform_id=platform:el9 >>/etc/dnf/dnf.conf; dnf -y module enable app:1"},
		"damaged rpm": {meanwhile: "echo >>" + undo.KeptDir + "/rpms/app-1-1.rpm", want: "app-1-1.rpm is damaged",
			check: "rpm -q app-2"},
	}, (*realHost).playRPMUndo)
}

func TestRealDnfUndo_Stays(t *testing.T) {
	const beside = `pkg kmod-x $v 'field "Provides: installonlypkg(kernel-module)"; file /var/opt/$1/$2 x; sed -i /version/d ../files'`
	const family = `pkg glibc $v 'field "Provides: libc = $2"; section "package -n nscd" "Summary: none"; section "description -n nscd" ""
			section "files -n nscd" ""'
		pkg gcc $v 'field "Requires: libc = $2"'; pkg app $v; ` + beside
	const hasLib = "pkg app 1; pkg lib 1; pkg zoo 1"
	onRealHosts(t, dnf.Manager{}, map[string]undoStory{
		"foundation": {old: "v=1; " + family, next: "v=2; " + family, want: "[app=1-1] [gcc glibc nscd kmod-x]",
			stays: "[gcc] the packages that stay need...[glibc nscd] glibc, rpm, dnf...[kmod-x] it is installed beside",
			check: "rpm -q kmod-x-1 kmod-x-2"},
		"old rpm is gone": {old: hasLib + "; pkg old 1", setUp: "rm /var/repo/app-1* /var/repo/old-1*",
			next:  `pkg app 2 'field "Requires: lib >= 2"'; pkg lib 2; pkg zoo 2; pkg heir 2 'field "Obsoletes: old < 2"'`,
			stays: "[app old] the old version cannot be kept...[heir] it replaces old...[lib] the packages that stay need",
			want:  "[zoo=1-1] [app old heir lib]"},
		"another build": {setUp: `SOURCE_DATE_EPOCH=9; export SOURCE_DATE_EPOCH; pkg app 1 'field "%global use_source_date_epoch_as_buildtime 1"'`,
			stays: "has the installed build", want: "[] [app]"},
		"excluded": {old: hasLib, config: system.Config{UndoExclude: []string{"app"}},
			next:  `pkg app 2 'field "Requires: (lib >= 2 if base)"'; pkg lib 2; pkg zoo 2`,
			stays: "undo-exclude...[lib] the packages that stay need", want: "[zoo=1-1] [app lib]"},
		"locked": {old: hasLib, next: "pkg app 2; pkg lib 2; pkg zoo 2", want: "[lib=1-1 zoo=1-1] [app]",
			meanwhile: "dnf --disablerepo='*' versionlock add app; echo 'lib-0:*' >>" + locks},
		"needed since": {old: hasLib + `; pkg moved 1 'file /var/opt/x 1'`,
			next: `pkg app 2 'field "Requires: new"'; pkg new 1; pkg lib 2; pkg zoo 2; pkg moved 2`,
			meanwhile: `pkg mine 1 'field "Requires: lib >= 2, new"; field "Conflicts: zoo < 2"; file /var/opt/x 2'
				rpm --install /var/repo/mine*`,
			want: "[app=1-1] [lib new moved zoo]"},
	}, (*realHost).playRPMUndo)
}

func TestRealDnfUndo_Configuration(t *testing.T) {
	const files = `for f in kept later script; do file /etc/app/$f $2 "%config(noreplace)"; done
		for f in replaced replaced-later plain; do file /etc/app/$f $2 %config; done; `
	const old = `pkg app 1 '` + files + `file /etc/app/retired 1 "%config(noreplace)"'`
	const next = `pkg app 2 '` + files + `file /etc/app/added 2 %config; section post "echo new >/etc/app/script"'`
	const edits = "cd /etc/app; for f in kept replaced retired script; do put $f mine; done"
	onRealHosts(t, dnf.Manager{}, map[string]undoStory{
		"edited before": {old: old, setUp: edits, next: next},
		"edited since": {old: old, setUp: edits, next: next, want: "[app=1-1] [] []",
			meanwhile: "sleep 0.1; cd /etc/app; for f in later replaced-later script; do put $f since; done",
			check:     "cd /etc/app; is later since; is replaced-later since; is script since; is replaced mine; is plain 1"},
	}, (*realHost).playRPMUndo)
}

// killsOnce is a scriptlet that kills the package manager if the file /var/kill exists, and the process in /var/script.
const killsOnce = `section post "! rm /var/kill 2>/dev/null || kill -9 \$(cat /var/script) \$PPID"`

func TestRealDnfUndo_Rounds(t *testing.T) {
	const next = `pkg app 2 'field "Requires: lib >= 2, new"'; pkg lib 2; pkg zoo 2; pkg new 1`
	app, lib := []string{"app"}, []string{"lib"}
	onRealHosts(t, dnf.Manager{}, map[string]func(*realHost){
		"suspects": func(h *realHost) {
			h.Says(h.patchRPMs("a", next), "")
			h.Says(h.round("a", host.Round{Only: lib}), "[app=1-1 lib=1-1] [] []")
			h.Says(h.round("a", host.Round{}), "[new=(removed) zoo=1-1] [] []")
			h.Says(h.round("a", host.Round{Forward: app}), "[app=2-1 lib=2-1 new=1-1] [] []")
			h.Says(h.round("a", host.Round{Only: app}), "[app=1-1 new=(removed)] [] []")
			status, err := undo.Status(h.Context(), h.config)
			h.Check(err)
			h.Says(fmt.Sprint(describe(status.Packages), len(status.Reverted), status.Bytes > 0), "[lib=2-1?] 3 true")
		},
		"from the last patch": func(h *realHost) {
			h.Says(h.patchRPMs("a", "pkg app 2; pkg lib 2")+h.patchRPMs("b", "pkg app 3"), "")
			h.Says(h.undoPatch("b"), "[app=2-1] [] []")
			h.Says(h.undoPatch("a"), "[app=1-1 lib=1-1] [] []")
		},
		"killed patch": func(h *realHost) {
			before := h.sh(rpmState)
			h.Files("/var/kill")
			h.Says(h.patchRPMs("a", `pkg lib 2 '`+killsOnce+`'; pkg app 2 'field "Requires: lib >= 2"'`), "dnf failed")
			h.sh("rpm -q lib-1 lib-2 app-1; echo 2 >/var/opt/app/version") // as if the kill had come a moment later
			h.Says(h.round("a", host.Round{Only: []string{"zoo"}}), "[app=1-1 lib=1-1] [] []")
			fakehost.Equal(h.Host, h.sh(rpmState), before)
		},
		"killed undo": func(h *realHost) {
			before := h.sh(rpmState)
			h.Says(h.patchRPMs("a", next), "")
			h.patch = undo.Patch(pkgmgr.Patch{Dir: system.PatchDir + "/undo", Manager: dnf.Manager{}})
			h.Files(h.patch.File("units"), "/var/kill")
			changes, _, err := undo.Resolve(h.Context(), h.patch, h.config, undo.Choice{})
			h.Check(err)
			h.Check(writeScripts(h.Context(), h.patch, h.config, changes))
			h.sh("cd " + h.patch.Dir + "; touch attempt.1; sh install.sh & echo $! >/var/script; wait; rpm -q lib-1 lib-2; [ ! -e result ]")
			h.Says(h.install(changes), "")
			fakehost.Equal(h.Host, h.sh(rpmState), before)
		},
		"full disk": func(h *realHost) {
			h.Says(h.patchRPMs("a", "pkg app 2"), "")
			h.sh("mount -o remount,size=80m /var; ! cat /dev/zero >/var/flood")
			undo.FreeForPlan()
			h.Says(h.round("a", host.Round{}), "[app=1-1] [] []")
		},
	}, func(h *realHost, test func(*realHost)) {
		h.setUpRPMs("pkg app 1; pkg lib 1 '" + killsOnce + "'; pkg zoo 1")
		test(h)
	})
}
