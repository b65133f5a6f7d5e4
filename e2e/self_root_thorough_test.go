//go:build thorough

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

// rootTools fetches curl and rpm, with the dependencies that a host lacks.
const rootTools = `mkdir -p tools/partial
apt-get install --quiet --yes --download-only --no-install-recommends -o Dir::State::status="$ROOT/var/lib/dpkg/status" \
	-o Dir::Cache::archives="$PWD/tools" -o Debug::NoLocking=true -o APT::Sandbox::User=root curl rpm`

// systemdForRPM tells rpm's database of the programs that dpkg has installed.
const systemdForRPM = `mkdir -p /etc/rpm; echo '%_dbpath /var/lib/rpm' > /etc/rpm/macros
printf '%s\n' 'Name: systemd' 'Version: 1' 'Release: 1' 'Summary: s' 'License: none' 'Provides: /bin/sh util-linux' '%description' '%files' > /tmp/spec
rpmbuild --quiet -bb --define '_rpmdir /tmp/rpms' /tmp/spec; rpm --install /tmp/rpms/*/*.rpm
`

// rootFiles prints a digest of root's part of Theseus.
const rootFiles = `shopt -s nullglob
find /usr/{libexec,bin,local/bin}/theseus* /{etc,lib}/systemd/system/theseus* -name next -prune -o -type f -print | sort | xargs sha256sum`

// releaseLab has the release files of each version in /share/VERSION.
type releaseLab struct{ hostLab }

// release publishes a version. Its helper's unit names the version, and its helper starts only if works is set.
func (l releaseLab) release(version string, works bool) {
	t, bin := l.t, l.t.TempDir()
	const unit, described = "deploy/package/theseus-service-helper.service", "helper for adopted services"
	marked := fmt.Sprintf("%-*s", len(described), "helper of "+version)
	for _, name := range []string{"theseus", "theseusd"} {
		image := string(must[[]byte](t)(os.ReadFile(filepath.Join(binaries(t, lab.Build{Version: version}), name))))
		image = strings.Replace(image, "root "+described+"\nRequires", "root "+marked+"\nRequires", 1)
		if !works {
			image = strings.ReplaceAll(image, "LISTEN_FDS", "LISTEN_FDX") // the daemon needs no socket from systemd
		}
		check(t, os.WriteFile(filepath.Join(bin, name), []byte(image), 0o755))
	}
	const publish = `mkdir $BIN/source; git ls-files -z | tar --null -T - -c | tar -x -C $BIN/source; cd $BIN/source
sed -i "s/$1/$2/" ` + unit + `
sed -i 's/compression: xz$/compression: gzip:1/' deploy/package/nfpm.yaml # saves minutes
make --no-print-directory -o build deb rpm VERSION=$VERSION BIN=$BIN
mv $BIN/release $TO; cp $BIN/theseus $BIN/theseusd $TO
$TO/theseus package build --version $VERSION --bin $PLATFORM=$TO --installers $TO --key $KEY -o $TO/theseus.zip`
	env := append(os.Environ(), "BIN="+bin, "VERSION="+version, "TO="+l.shared(version),
		"PLATFORM="+lab.Platform(), "KEY="+key(t, "release"))
	must[string](t)(lab.Output(testContext(t), builder.Root(), env, "sh", "-ec", publish, "sh", described, marked))
}

// setUp makes a cluster of hosts that have the CLI at a path.
func (l *releaseLab) setUp(flags string, clis ...string) {
	check(l.t, lab.CopyFile(key(l.t, "release")+".pub", l.shared("release.pub")))
	first := l.Hosts[0]
	join := l.on(first, clis[0]+" setup --trusted-key /share/release.pub --advertise "+first.IP+flags+" 2>/root/setup.log")
	for i, h := range l.Hosts[1:] {
		l.on(h, clis[i+1]+strings.TrimPrefix(join, "theseus")+" --advertise "+h.IP)
	}
	l.password = l.on(first, "cp /var/lib/theseus/tls/ca.pem /share; cat /var/lib/theseus/admin-password")
	l.api = must[*lab.HostAPI](l.t)(l.API(l.password))
}

// upgrade stages a version and runs it with curl, and waits until every member is through.
func (l releaseLab) upgrade(version, options string) {
	curl := "curl --silent --show-error --fail-with-body --cacert /share/ca.pem --user admin:" + l.password +
		" https://" + l.Hosts[0].IP + ":8092/api/v3/system/upgrade/"
	l.on(l.Hosts[0], curl+"stage --data-binary @/share/"+version+"/theseus.zip; "+curl+"run --data '"+options+"'")
	if s := l.awaitRun(func(s lab.Status) bool { return s.Status == "finished" }); s.Status != "finished" {
		l.t.Fatalf("the upgrade to %s has ended as %+v", version, s)
	}
}

func (l releaseLab) cli(args string) string { return l.on(l.Hosts[0], l.admin()+args) }

func (l releaseLab) admin() string { return "THESEUS_KEY=admin:" + l.password + " theseus -o table " }

// awaitNotes waits until the cluster has exactly one issue for each entry, with all of its words.
func (l releaseLab) awaitNotes(want ...[]string) {
	l.t.Helper()
	awaitAnswer(l.hostLab, "/api/v3/info", func(i model.Info) bool {
		return slices.EqualFunc(i.Errors, want, func(issue string, words []string) bool {
			return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(issue, w) })
		})
	})
}

// awaitRoot waits until a host's CLI, running helper and helper's unit are those of a version, and nothing is left over.
func (l releaseLab) awaitRoot(h *lab.Host, version string) {
	l.t.Helper()
	l.awaitPrograms(h, version, `systemctl show -p Description theseus-service-helper | grep "helper of $V"`)
}

// awaitPrograms is like awaitRoot, with a script in place of the check of the unit.
func (l releaseLab) awaitPrograms(h *lab.Host, version, more string) {
	l.t.Helper()
	script := `V=` + version + `; test ! -e /usr/libexec/theseus/next; test ! -e /etc/systemd/system/theseus-self-upgrade.service
cmp "$(command -v theseus)" /share/$V/theseus; cmp /usr/lib/theseus/theseusd /share/$V/theseusd
cmp /proc/$(systemctl show --value -p MainPID theseus-service-helper)/exe /share/$V/theseusd
` + more
	l.await("root's files of "+version+" on "+h.Name, func() (bool, error) {
		_, err := h.Run(testContext(l.t), script)
		return err == nil, err
	})
}

func (l releaseLab) wantDatabases(deb, rpm *lab.Host, version string) {
	l.t.Helper()
	const changed = ` --verify theseus | grep -v -e config.yaml -e /usr/share/ || true` // a host may leave manuals out
	want := func(h *lab.Host, script, answer string) {
		if got := l.on(h, script); got != answer {
			l.t.Errorf("the package manager of %s says %q, want %q", h.Name, got, answer)
		}
	}
	want(deb, "dpkg-query -W -f '${Status} ${Version}' theseus; dpkg --audit; dpkg"+changed, "install ok installed 1:"+version+"-1")
	want(rpm, "rpm --query --queryformat '%{VERSION}' theseus; rpm"+changed, version)
}

func bootForReleases(t *testing.T, hosts int) releaseLab {
	l := releaseLab{bootEmptyHosts(t, hosts)}
	must[string](t)(lab.Output(testContext(t), l.Shared, l.aptEnv(), "sh", "-ec", rootTools))
	check(t, l.Each(testContext(t), "apt-get install -y -qq /share/tools/*.deb"))
	return l
}

const withoutSoak = `{"probation":"1s","soak":"0s"}`

// n1 has the deb, n2 the files of the tar.gz, and n3 the rpm.
func TestSelfUpgrade_RootFollows(t *testing.T) {
	t.Parallel()
	l := bootForReleases(t, 3)
	n1, n2, n3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	l.release("1.5.0", true)
	l.on(n1, "apt-get install -y -qq /share/1.5.0/*.deb")
	l.on(n3, systemdForRPM+"rpm --install /share/1.5.0/*.rpm")
	l.setUp(" --self-upgrade", "theseus", "/share/1.5.0/theseus", "theseus")
	wantWords(t, l.on(n1, "cat /root/setup.log; test ! -e /etc/theseus/host.yaml"), "it is now worth root on this host")

	t.Log("one archive, under load")
	l.release("1.5.1", true)
	var loads []*lab.Traffic
	for _, h := range l.Hosts {
		loads = append(loads, lab.StartTraffic(t.Context(), func(key int) error {
			status, answer, err := l.api.Send(t.Context(), h, "POST", "/api/v3/profiles", fmt.Sprintf(`{"Name":"%s-%d"}`, h.Name, key))
			if err == nil && status != http.StatusCreated {
				err = fmt.Errorf("%d %s", status, answer)
			}
			if err != nil && t.Context().Err() == nil {
				t.Errorf("a request to %s has failed: %v", h.Name, err)
			}
			return err
		}))
		defer loads[len(loads)-1].Stop()
	}
	l.upgrade("1.5.1", withoutSoak)
	for i, h := range l.Hosts {
		l.awaitRoot(h, "1.5.1")
		loads[i].Stop()
		t.Logf("%s: %d writes, %d failed", h.Name, len(loads[i].Acknowledged), loads[i].Failed)
	}
	l.wantDatabases(n1, n3, "1.5.1")
	l.awaitNotes()

	t.Log("a helper that does not start, in a package that is unstaged")
	l.release("1.5.2", false)
	before := l.onEach(rootFiles)
	wantUnchanged := func() {
		t.Helper()
		if after := l.onEach(rootFiles); !slices.Equal(after, before) {
			t.Fatalf("root's files have changed from %s to %s", before, after)
		}
	}
	l.upgrade("1.5.2", `{"probation":"1s","hold":true}`)
	l.cli("system upgrade unstage") // completes the upgrade, and deletes the package
	const broken = "the new root helper does not start"
	l.awaitNotes([]string{"n1, n3: ", broken}, []string{"n2: ", broken})
	wantUnchanged()

	t.Log("no pinned key on n1 and n3, and another key on n2")
	l.release("1.5.3", true)
	check(t, lab.CopyFile(key(t, "other")+".pub", l.shared("other.pub")))
	l.on(n1, "rm /etc/theseus/host.keys")
	l.on(n2, "cp /share/other.pub /etc/theseus/host.keys")
	l.on(n3, "mv /etc/theseus/host.keys /root")
	l.upgrade("1.5.3", withoutSoak)
	const unpinned = "root has pinned no key, so run `sudo theseus setup --self-upgrade`"
	const lags = "not 1.5.3"
	l.awaitNotes([]string{"n1: ", lags, unpinned, "apt-get install"}, []string{"n2: ", lags, "is not trusted here"},
		[]string{"n3: ", lags, unpinned, "dnf install"})
	wantUnchanged()
	for _, command := range []string{"status", "host list"} {
		shown := l.cli(command)
		t.Log(shown)
		wantWords(t, shown, "n1: the root helper is 1.5.1 and the CLI /usr/bin/theseus is 1.5.1, not 1.5.3: "+unpinned)
	}

	t.Log("an older package, from a member that passes it off as the cluster's")
	l.on(n3, "cat /share/1.5.0/theseus.zip > /var/lib/theseus/for-root/1.5.3; mv /root/host.keys /etc/theseus")
	l.awaitNotes([]string{"n1: "}, []string{"n2: "}, []string{"n3: ", "version 1.5.0, which is not later than the root helper's 1.5.1"})
	wantUnchanged()

	t.Log("the command of the note, and a power cut in the middle of dpkg and of rpm")
	l.on(n2, "theseus setup --self-upgrade")
	l.awaitRoot(n2, "1.5.3")
	l.cutPower(n1, "theseus setup --self-upgrade")
	l.cutPower(n3, "cat /share/1.5.3/theseus.zip > /var/lib/theseus/for-root/1.5.3; touch /etc/theseus/host.keys")
	l.wantDatabases(n1, n3, "1.5.3")
	l.awaitNotes()
	l.await("the members to delete their packages", func() (bool, error) {
		return strings.Join(l.onEach("ls /var/lib/theseus/for-root"), "") == "", nil
	})
}

// cutPower lets a script begin an installation, and cuts the power in the package's own script. It also empties the
// installed helper, so that neither that nor the member can start at the boot.
func (l releaseLab) cutPower(h *lab.Host, begin string) {
	const stall = "/usr/bin/systemd-sysusers"
	l.on(h, "mv "+stall+" /root; printf '#!/bin/sh\ntouch /root/stalled; exec sleep infinity\n' > "+stall+"; chmod +x "+stall+"; "+begin)
	l.await("the package's script on "+h.Name, func() (bool, error) {
		_, err := h.Run(testContext(l.t), "test -e /root/stalled")
		return err == nil, err
	})
	l.on(h, "mv /root/systemd-sysusers "+stall+"; cd /usr/libexec/theseus; rm theseusd; install /dev/null theseusd")
	check(l.t, h.PowerOff(testContext(l.t)))
	check(l.t, h.PowerOn(testContext(l.t)))
	l.awaitRoot(h, "1.5.3")
}

// Members and helpers of the newest release accept what `make release` publishes for one platform. n1 has the deb, n2 the files of
// the tar.gz, and n3 the rpm.
func TestSelfUpgrade_PlatformPackageFromRelease(t *testing.T) {
	t.Parallel()
	old := must[string](t)(builder.Release(t.Context(), buildOf(released.Newest(), "1.5.0"), key(t, "release"), runtime.GOARCH))
	next := must[string](t)(builder.Release(t.Context(), lab.Build{Version: "1.6.0"}, key(t, "release"), runtime.GOARCH))
	l := bootForReleases(t, 3)
	n1, n3 := l.Hosts[0], l.Hosts[2]
	const share = `mkdir 1.5.0 1.6.0; cp $1/theseus* $1/release/*.deb $1/release/*.rpm 1.5.0
cp $2/theseus* 1.6.0; cp $2/release/$3 1.6.0/theseus.zip`
	must[string](t)(lab.Output(testContext(t), l.Shared, nil, "sh", "-ec", share, "sh", old, next, lab.PlatformPackage("1.6.0")))
	l.on(n1, "apt-get install -y -qq /share/1.5.0/*.deb")
	l.on(n3, systemdForRPM+"rpm --install /share/1.5.0/*.rpm")
	l.setUp(" --self-upgrade", "theseus", "/share/1.5.0/theseus", "theseus")

	l.upgrade("1.6.0", withoutSoak)
	for _, h := range l.Hosts {
		l.awaitPrograms(h, "1.6.0", "")
	}
	l.wantDatabases(n1, n3, "1.6.0")
	l.awaitNotes()
}
