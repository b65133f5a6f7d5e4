package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// terminalSession is a theseus process on its own pseudo terminal.
type terminalSession struct {
	t        *testing.T
	cmd      *exec.Cmd
	control  *os.File
	output   chan string // its output; closed on exit
	all      string      // output read so far
	consumed int         // how much of the output expect has consumed, in bytes
}

func startSession(t *testing.T, r *recording, env []string, args ...string) *terminalSession {
	t.Helper()
	control, tty := openTerminal(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := &exec.Cmd{Path: program, Args: append([]string{"theseus"}, args...), Stdin: tty, Stdout: tty, Stderr: tty,
		SysProcAttr: &syscall.SysProcAttr{Setsid: true, Setctty: true}} // so that an interrupt can be typed
	cmd.Env = append([]string{"THESEUS_ENDPOINT=" + r.URL, "THESEUS_CA_CERT=" + filepath.Join(r.dir, "ca.pem")}, env...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	tty.Close()
	k := &terminalSession{t: t, cmd: cmd, control: control, output: make(chan string)}
	go k.listen()
	return k
}

func (k *terminalSession) listen() {
	defer close(k.output)
	for b := make([]byte, 4096); ; {
		n, err := k.control.Read(b) // EIO once the terminal's other side is fully closed
		k.output <- string(b[:n])
		if err != nil {
			return
		}
	}
}

// expect reads until text appears after the previous match.
func (k *terminalSession) expect(text string) {
	k.t.Helper()
	for !strings.Contains(k.all[k.consumed:], text) {
		select {
		case more, on := <-k.output:
			if !on {
				k.t.Fatalf("ended without %q:\n%s", text, k.all)
			}
			k.all += more
		case <-time.After(5 * time.Minute):
			k.cmd.Process.Kill()
			k.t.Fatalf("output lacks %q:\n%s", text, k.all)
		}
	}
	k.consumed += strings.Index(k.all[k.consumed:], text) + len(text)
}

func (k *terminalSession) typed(text string) {
	k.t.Helper()
	if _, err := k.control.WriteString(text); err != nil {
		k.t.Fatal(err)
	}
}

// expectSecret waits for the prompt, and then for echo to be off.
func (k *terminalSession) expectSecret() {
	k.t.Helper()
	k.expect("Password: ")
	k.awaitEchoOff()
}

// awaitEchoOff waits until echo is off.
func (k *terminalSession) awaitEchoOff() {
	k.t.Helper()
	for k.echoes() {
		runtime.Gosched()
	}
}

// waitExit reads the remaining output and returns the exit code.
func (k *terminalSession) waitExit() int {
	k.t.Helper()
	stuck := time.AfterFunc(5*time.Minute, func() { k.cmd.Process.Kill() }) // kills a process that is stuck at a prompt
	defer stuck.Stop()
	for more := range k.output {
		k.all += more
	}
	k.cmd.Wait() // only the exit code matters
	return k.cmd.ProcessState.ExitCode()
}

// echoes reports whether the terminal's echo is on.
func (k *terminalSession) echoes() bool {
	k.t.Helper()
	state, err := unix.IoctlGetTermios(int(k.control.Fd()), unix.TCGETS)
	if err != nil {
		k.t.Fatal(err)
	}
	return state.Lflag&unix.ECHO != 0
}

const nobody = `{"Model":"","Key":"","Type":"AUTH","Messages":["bad credentials"],"Code":401}`

// guided returns the server's responses for an upgrade to an 11-byte package.
func guided(t *testing.T, first ...string) *recording {
	t.Helper()
	const digest = "4cd36b3ca046f7c17e81e1aa31bf2dc6a91b98c94238810db57456b4904d3a22"
	r := record(t, append(first,
		`GET /info 200 {"version":"1.0.0","features":["two-phase-rolling-upgrades"]}`,
		`GET /system/upgrade/stage?sha256=`+digest+` 404 {"Model":"uploads","Type":"GET","Messages":["nothing of it"],"Code":404}`,
		`POST /system/upgrade/stage?sha256=`+digest+` 201 {"Path":"sha256:ab","Size":11}`,
		`GET /system/upgrade/package 200 {"signer":"AB12","trusted":true,"keys":[{"name":"release","key":"RWQ"}],"notes":""}`,
		`GET /system/upgrade/plan 200 {"from":"1.0.0","to":"1.1.0","hops":[{"from":"1.0.0","to":"1.1.0","reason":"minor"}]}`,
		`POST /system/upgrade/check 200 {"ok":true,"members":[{"name":"n1","findings":[]}]}`,
		`POST /system/upgrade/run 202 {"Params":{"status":"working"}}`,
		`GET /system/upgrade/status 200 {"Params":{"status":"finished"}}`)...)
	if err := os.WriteFile(filepath.Join(r.dir, "upgrade.zip"), []byte("an archive\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return r
}

const (
	noUpgrade  = `GET /system/upgrade/status?consistent=true 404 {"Model":"profiles","Type":"GET","Messages":["nothing is staged"],"Code":404}`
	isStaged   = `GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"staged","from-version":"1.0.0","to-version":"1.1.0","archive":"sha256:cd"}}`
	isFinished = `GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"finished","transcript":["one"],"final-state":"well","completed":true}}`
)

func (k *terminalSession) started(r *recording) bool {
	return strings.Contains(r.requests(), "/system/upgrade/run")
}

func TestGuide_AsksForMissingInput(t *testing.T) {
	const readme = "aad4683bd78796f2c974e77dec2f175e66783c60e38dd703affdc249e25ecab2"
	r := guided(t, "GET /info 401 "+nobody, "GET /info 401 "+nobody, noUpgrade, isStaged, isFinished,
		`GET /system/upgrade/stage?sha256=`+readme+` 404 {"Model":"uploads","Type":"GET","Messages":["nothing of it"],"Code":404}`,
		`POST /system/upgrade/stage?sha256=`+readme+` 400 {"Model":"system","Type":"POST","Messages":["this is not an archive"],"Code":400}`)
	k := startSession(t, r, []string{"THESEUS_ENDPOINT=127.0.0.1:1"}, "system", "upgrade")
	k.expect("Endpoint, the URL of any member [127.0.0.1:1]: ")
	k.typed("https://127.0.0.1:1\n")
	k.expect("Endpoint, the URL of any member [https://127.0.0.1:1]: ")
	k.typed("n1:8092\n")
	k.expect("Endpoint, the URL of any member [n1:8092]: ")
	k.typed(r.URL + "\n")
	k.expect("User [admin]: ")
	k.typed("\n")
	k.expectSecret()
	k.typed("wrong\n")
	k.expect("User [admin]: ")
	k.typed("root\n")
	k.expectSecret()
	k.typed("se:cret\n")
	k.expect("Package: a file, a URL or catalog:NAME: ")
	k.typed("nowhere.zip\n")
	k.expect("no such file")
	k.expect("Package: a file, a URL or catalog:NAME: ")
	if err := os.WriteFile(filepath.Join(r.dir, "README.md"), []byte("# Theseus\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	k.typed(filepath.Join(r.dir, "README.md") + "\n")
	k.expect("this is not an archive")
	k.expect("Package: a file, a URL or catalog:NAME: ")
	k.typed(filepath.Join(r.dir, "upgrade.zip") + "\n")
	k.expect("the plan, from 1.0.0 to 1.1.0\r\n  1.0.0 -> 1.1.0: minor\r\n")
	k.expect("  n1: ready\r\n")
	k.expect("Upgrade the cluster from 1.0.0 to 1.1.0 now? (yes or no) [no]: ")
	if k.started(r) {
		t.Error("started before confirmation")
	}
	k.typed("yes\n")
	k.expect("well. The upgrade is completed.")
	if code := k.waitExit(); code != 0 || !k.started(r) {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
	if strings.Contains(k.all, "cret") || strings.Contains(k.all, "wrong") {
		t.Errorf("a password is shown:\n%s", k.all)
	}
	for _, want := range []string{"GET /info admin:wrong\n", "GET /info root:se:cret\n", "POST /system/upgrade/run root:se:cret\n"} {
		if !strings.Contains(r.requests(), want) {
			t.Errorf("no request %s in:\n%s", want, r.requests())
		}
	}
}

func TestGuide_AlreadyStaged(t *testing.T) {
	r := guided(t, isStaged, isStaged, isFinished)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade")
	k.expect("empty for 1.1.0, which is staged: ")
	k.typed("\n")
	k.expect("(yes or no) [no]: ")
	k.typed("y\n")
	if code := k.waitExit(); code != 0 || !k.started(r) || strings.Contains(r.requests(), "POST /system/upgrade/stage") {
		t.Errorf("exit code %d, requests:\n%s", code, r.requests())
	}
}

func TestGuide_Declined(t *testing.T) {
	for name, one := range map[string]struct {
		answer string
		code   int
		says   string
	}{
		"no":             {"no\n", 1, "not started, as you declined: the package stays staged"},
		"nothing":        {"\n", 1, "not started"},
		"another word":   {"sure\n", 1, "not started"},
		"an interrupt":   {"\x03", 130, "interrupted"},
		"end of input":   {"\x04", 130, "interrupted"},
		"half an answer": {"ye\x03", 130, "interrupted"},
	} {
		t.Run(name, func(t *testing.T) {
			r := guided(t, isStaged)
			k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade", "--staged")
			k.expect("(yes or no) [no]: ")
			k.typed(one.answer)
			if code := k.waitExit(); code != one.code || k.started(r) || !strings.Contains(k.all, one.says) {
				t.Errorf("exit code %d:\n%s", code, k.all)
			}
		})
	}
}

// The suggested command for a later start must include --force.
func TestGuide_SuggestsForce(t *testing.T) {
	k := startSession(t, guided(t, isStaged), []string{"THESEUS_TOKEN=x"}, "system", "upgrade", "--staged", "--force")
	k.expect("(yes or no) [no]: ")
	k.typed("no\n")
	if code := k.waitExit(); code != 1 || !strings.Contains(k.all, "theseus system upgrade start --force starts the upgrade") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

func TestGuide_YesFlag(t *testing.T) {
	r := guided(t, isStaged, isStaged, isFinished)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x", "THESEUS_YES=true"}, "system", "upgrade", "--staged")
	if code := k.waitExit(); code != 0 || !k.started(r) || strings.Contains(k.all, "yes or no") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

func TestGuide_StopsAtHardFinding(t *testing.T) {
	r := guided(t, isStaged,
		`POST /system/upgrade/check 200 {"ok":false,"findings":[{"name":"disk","severity":"hard","member":"n2","what":"too small"}],"members":[]}`)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade", "--staged")
	if code := k.waitExit(); code != 6 || k.started(r) || !strings.Contains(k.all, "found (hard) disk: n2: too small") ||
		strings.Contains(k.all, "yes or no") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

const bringsData = `GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"staged","from-version":"1.0.0","to-version":"1.1.0","archive":"sha256:cd",` +
	`"migration":{"state":"waiting","migrations":[{"name":"room","phase":"expand"},{"name":"item-form","phase":"migrate"}]}}}`

func TestGuide_AsksForMode(t *testing.T) {
	r := guided(t, bringsData, bringsData, isFinished)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade", "--staged")
	k.expect("Mode, complete or background [complete]: ")
	k.typed("later\n")
	k.expect("Mode, complete or background [complete]: ")
	k.typed("background\n")
	k.expect("(yes or no) [no]: ")
	k.typed("yes\n")
	if code := k.waitExit(); code != 0 || !strings.Contains(r.requests(), `POST /system/upgrade/run Bearer:x {"mode":"background"}`) {
		t.Errorf("exit code %d, requests:\n%s", code, r.requests())
	}
}

func TestGuide_ModeFlag(t *testing.T) {
	for _, env := range [][]string{{"THESEUS_MODE=background"}, {"THESEUS_YES=true"}} {
		r := guided(t, bringsData, bringsData, isFinished)
		k := startSession(t, r, append(env, "THESEUS_TOKEN=x"), "system", "upgrade", "--staged")
		if env[0] != "THESEUS_YES=true" {
			k.expect("(yes or no) [no]: ")
			k.typed("yes\n")
		}
		if code := k.waitExit(); code != 0 || strings.Contains(k.all, "Mode,") || !k.started(r) {
			t.Errorf("%s: exit code %d:\n%s", env, code, k.all)
		}
	}
}

func TestGuide_InterruptRestoresEcho(t *testing.T) {
	r := guided(t, "GET /info 401 "+nobody)
	k := startSession(t, r, nil, "system", "upgrade")
	k.expect("User [admin]: ")
	k.typed("\n")
	k.expectSecret()
	k.typed("se\x03")
	if code := k.waitExit(); code != 130 || strings.Contains(k.all, "Password: se") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
	if !k.echoes() {
		t.Error("echo was not restored")
	}
}

func TestGuide_RefusedLogin(t *testing.T) {
	r := guided(t, "GET /info 401 "+nobody)
	k := startSession(t, r, []string{"THESEUS_TOKEN=stale"}, "system", "upgrade")
	if code := k.waitExit(); code != 4 || strings.Contains(k.all, "User") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

func TestGuide_UnknownCertificate(t *testing.T) {
	r := guided(t, isStaged)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x", "THESEUS_CA_CERT="}, "system", "upgrade", "--staged")
	k.expect("File with the CA certificate of the cluster: ")
	k.typed("/no/such.pem\n")
	k.expect("File with the CA certificate of the cluster: ")
	k.typed(filepath.Join(r.dir, "ca.pem") + "\n")
	k.expect("(yes or no) [no]: ")
	k.typed("no\n")
	if code := k.waitExit(); code != 1 {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

func TestGuide_FollowsRunningUpgrade(t *testing.T) {
	r := guided(t, `GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"working","to-version":"1.1.0"}}`, isFinished)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade")
	k.expect("the upgrade to 1.1.0 is in progress")
	if code := k.waitExit(); code != 0 || k.started(r) || !strings.Contains(k.all, "well. The upgrade is completed.") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

func TestGuide_NoPromptIfRefused(t *testing.T) {
	r := guided(t, isStaged,
		`POST /system/upgrade/check 200 {"ok":false,"findings":[{"name":"clock-offset","severity":"soft","member":"n2","what":"its clock is ahead","remedy":"set it; or accept it with --ignore clock-offset"}],"members":[]}`)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade", "--staged", "--hold")
	if code := k.waitExit(); code != 6 || k.started(r) || strings.Contains(k.all, "yes or no") || !strings.Contains(k.all, "--ignore clock-offset") ||
		!strings.Contains(r.requests(), `POST /system/upgrade/check Bearer:x {"hold":true}`) {
		t.Errorf("exit code %d:\n%s\nasked\n%s", code, k.all, r.requests())
	}
}

func TestGuide_RefusesNewOptionsForRunningUpgrade(t *testing.T) {
	atWork := `GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"working","to-version":"1.1.0"}}`
	r := guided(t, atWork, `POST /system/upgrade/run 409 {"Model":"system","Key":"upgrade/run","Type":"POST","Messages":["under way, with other run options than these: hold"],"Code":409}`)
	k := startSession(t, r, []string{"THESEUS_TOKEN=x"}, "system", "upgrade", "--hold")
	if code := k.waitExit(); code != 6 || !strings.Contains(k.all, "than these: hold") {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}
