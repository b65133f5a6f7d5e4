package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

// onTerminal runs theseus on a pseudo terminal and returns its output.
func onTerminal(t *testing.T, r *recording, env []string, args ...string) string {
	t.Helper()
	shown, err := typeOnTerminal(t, r, "", env, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, shown)
	}
	return shown
}

// typeOnTerminal is like onTerminal for a command that may fail. With typed, the terminal is its input too.
func typeOnTerminal(t *testing.T, r *recording, typed string, env []string, args ...string) (string, error) {
	t.Helper()
	control, tty := openTerminal(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := &exec.Cmd{Path: program, Args: append([]string{"theseus"}, args...), Stdout: tty, Stderr: tty}
	cmd.Env = append([]string{"THESEUS_ENDPOINT=" + r.URL, "THESEUS_TOKEN=x", "THESEUS_CA_CERT=" + filepath.Join(r.dir, "ca.pem")}, env...)
	if typed != "" {
		cmd.Stdin = tty
		if _, err := control.WriteString(typed); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	tty.Close()
	var all strings.Builder
	for b := make([]byte, 4096); ; {
		n, err := control.Read(b) // EIO once the terminal's other side is fully closed
		all.Write(b[:n])
		if err != nil {
			break
		}
	}
	return all.String(), cmd.Wait()
}

// openTerminal opens both sides of a pseudo terminal of 80 columns, as pts(4) says.
func openTerminal(t *testing.T) (control, tty *os.File) {
	t.Helper()
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { control.Close() })
	fd := int(control.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 25, Col: 80}); err != nil {
		t.Fatal(err)
	}
	tty, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	keepOutput(t, fd)
	return control, tty
}

// keepOutput stops the kernel from discarding a terminal's pending output on an interrupt.
func keepOutput(t *testing.T, fd int) {
	t.Helper()
	state, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err == nil {
		state.Lflag |= unix.NOFLSH
		err = unix.IoctlSetTermios(fd, unix.TCSETS, state)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestTerminal_DefaultFormat(t *testing.T) {
	r := record(t, `GET /system/consensus/leader 200 "abcd"`, `GET /system/consensus/peers 200 [{"ConsensusID":"abcd","Name":"n1"}]`)
	if got := onTerminal(t, r, nil, "system", "ha", "leader"); got != "n1\r\n" {
		t.Errorf("terminal: %q", got)
	}
	if got := onTerminal(t, r, []string{"TERM=dumb"}, "system", "ha", "leader"); got != "\"abcd\"\r\n" {
		t.Errorf("dumb terminal: %q", got)
	}
}

var update = flag.Bool("update", false, "write the pictures into testdata")

// The responses were recorded from real members.
func TestStatus_Fits80x24(t *testing.T) {
	r := record(t, "GET /info 200 @info", "GET /system/consensus/peers 200 @peers", "GET /services 200 []", "GET /jobs 200 []", "GET /system/upgrade/status 200 @status")
	for name, from := range map[string]string{"info": "testdata/rolling/info.json", "peers": "testdata/rolling/peers.json", "status": "run/testdata/rolling.json"} {
		text, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(filepath.Join(r.dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	got := strings.ReplaceAll(onTerminal(t, r, nil, "status"), "\r", "")
	if *update {
		if err := os.WriteFile("testdata/rolling/status.txt", []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile("testdata/rolling/status.txt")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	lines := strings.Split(got, "\n")
	if len(lines) > 24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 }) {
		t.Errorf("output does not fit the terminal:\n%s", got)
	}
	if page, err := os.ReadFile("../../docs/reference/cli.md"); err != nil || !strings.Contains(string(page), "```\n$ theseus status\n"+got+"```\n") {
		t.Errorf("docs/reference/cli.md lacks this output: %v", err)
	}
}

func TestUpload_TerminalProgress(t *testing.T) {
	digest := fmt.Sprintf("%x", sha256.Sum256(make([]byte, 11)))
	r := record(t, `GET /system/upgrade/stage?sha256=`+digest+` 404 {"Model":"uploads","Type":"GET","Messages":["nothing of it"],"Code":404}`,
		`POST /system/upgrade/stage?sha256=`+digest+` 201 {"Path":"sha256:ab","Size":11}`)
	file := filepath.Join(r.dir, "upgrade.zip")
	if err := os.WriteFile(file, make([]byte, 11), 0o600); err != nil {
		t.Fatal(err)
	}
	got := onTerminal(t, r, nil, "system", "upgrade", "stage", file)
	const clear = "\r\x1b[K"
	want := clear + "sent 100 % of 11 bytes" + clear + "sent 11 bytes; the package is being checked" + clear +
		"staged on every member\r\narchive  sha256:ab\r\nsize     11 bytes\r\n"
	if got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// The transcript, the members and the result stay on screen, and server text cannot control the terminal. The
// polled member restarts meanwhile.
func TestFollow_RedrawsInPlace(t *testing.T) {
	const working = `{"Params":{"status":"working","to-version":"1.1.0","progress":30,"transcript":["2026-11-21T03:00:00Z one\u001b[2J"],"nodes":[{"name":"n1","step":"leaving"}]}}`
	r := record(t,
		`GET /system/upgrade/status 200 `+working, `GET /system/upgrade/status 503 {"Type":"GET","Messages":["it is starting"],"Code":503}`, `GET /system/upgrade/status 200 `+working,
		`GET /system/upgrade/status 200 {"Params":{"status":"finished"}}`,
		`GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"finished","progress":100,"final-state":"well","transcript":["2026-11-21T03:00:00Z one\u001b[2J","2026-11-21T03:00:09.5Z two"],"nodes":[{"name":"n1","step":"done"}]}}`)
	const want = `03:00:00 one[2J
03:00:09 two

well.

needs you  no

MEMBER  STATE
n1      done

status  finished
run     upgrade
`
	all := onTerminal(t, r, nil, "system", "upgrade", "status", "--follow")
	if diff := cmp.Diff(want, shown(t, all)); diff != "" {
		t.Errorf("(-want +got):\n%s\n%q", diff, all)
	}
	for _, seen := range []string{"[######....]  restarting", "\x1b[32m"} {
		if !strings.Contains(all, seen) {
			t.Errorf("%q was never drawn: %q", seen, all)
		}
	}
	if strings.Contains(all, "\x1b[?") {
		t.Errorf("output changes a terminal mode, which a kill would leave set: %q", all)
	}
	if all := onTerminal(t, r, []string{"NO_COLOR=1"}, "system", "upgrade", "status", "--follow"); strings.Contains(all, "\x1b[32m") {
		t.Errorf("colours with NO_COLOR: %q", all)
	}
}

var control = regexp.MustCompile(`^\x1b\[([0-9]*)([A-Za-z])`)

// shown emulates a terminal and returns its final content. It handles only the sequences that the CLI sends.
func shown(t *testing.T, all string) string {
	lines, at := []string{""}, 0
	for all != "" {
		switch code := control.FindStringSubmatch(all); {
		case code != nil:
			all = all[len(code[0]):]
			switch count, _ := strconv.Atoi(code[1]); code[2] {
			case "A":
				at -= count
			case "J":
				lines = append(lines[:at], "")
			case "K", "m": // each line is written whole, so there is nothing to erase after the cursor
			default:
				t.Fatalf("unexpected escape sequence %q", code[0])
			}
		case all[0] == '\n':
			if all, at = all[1:], at+1; at == len(lines) {
				lines = append(lines, "")
			}
		default:
			text, _, _ := strings.Cut(all, "\x1b")
			text, _, _ = strings.Cut(text, "\n")
			if all = all[len(text):]; strings.Trim(text, "\r") != "" {
				lines[at] = strings.Trim(text, "\r")
			}
		}
	}
	return strings.Join(lines, "\n")
}
