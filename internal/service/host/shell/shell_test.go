package shell

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestReadEnv(t *testing.T) {
	for text, want := range map[string]string{
		"# c\n; d\n\n A = b c \r\nE=\n":  "A=b c|E=",
		"\ufeffA=it's $x # no comment":   "A=it's $x # no comment",
		`A="a \"b\" \n" 'c\'` + "\nB=1":  `A=a "b" \nc\|B=1`,
		"A=one\\\ntwo\nB='x\ny'\nC=a\\ ": "A=onetwo|B=x\ny|C=a\\",
		"A=1\n\nhunter2\nB=2":            "line 3: write KEY=value",
		"A=1\nB='hunter2\n":              "line 2: the value of B lacks its closing quote",
	} {
		path := filepath.Join(t.TempDir(), "env")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		env, err := ReadEnv(path)
		if err == nil && strings.Join(env, "|") != want || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%q: got %q, %v, want %q", text, env, err, want)
		}
	}
}

func TestRun_OutputBoundedAndMasked(t *testing.T) {
	t.Setenv("THESEUS_JOIN_TOKEN", "inherited")
	o := Run(t.Context(), Command{Name: "check", Timeout: time.Minute, Env: Env{"API_TOKEN=hunter2", "URL=redis://me:swordfish@db"},
		Line: `yes | head -c 3000000; printf '\033[31m%s\n' "$API_TOKEN $URL $THESEUS_JOIN_TOKEN." >&2; exit 2`})
	if len(o.Stdout) > outputLimit || len(o.Failure) > 400 || !strings.HasSuffix(o.Failure, "y [31m*** redis://***@db .") {
		t.Errorf("%d bytes, %q", len(o.Stdout), o.Failure)
	}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for late := time.Now().Add(2 * time.Minute); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(late) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func awaitDeath(t *testing.T, pid string) {
	t.Helper()
	await(t, "the end of process "+pid, func() bool {
		stat, err := os.ReadFile("/proc/" + strings.TrimSpace(pid) + "/stat")
		return err != nil || slices.Contains(strings.Fields(string(stat)), "Z")
	})
}

func TestRun_KillsLeftovers(t *testing.T) {
	o := Run(t.Context(), Command{Line: "trap '' TERM; sleep 600 & echo $!", Timeout: time.Minute})
	if o.Failure != "" || o.Stdout == "" {
		t.Fatalf("%+v", o)
	}
	awaitDeath(t, o.Stdout)
}

func TestRun_CallerKilled(t *testing.T) {
	if file := os.Getenv("PID_FILE"); file != "" {
		Run(t.Context(), Command{Line: `sleep 600 & echo $! > "$1"; wait`, Args: []string{file}, Timeout: time.Hour})
		return
	}
	file := filepath.Join(t.TempDir(), "pid")
	caller := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRun_CallerKilled$")
	caller.Env = append(os.Environ(), "PID_FILE="+file)
	if err := caller.Start(); err != nil {
		t.Fatal(err)
	}
	var pid []byte
	await(t, "the command", func() bool { pid, _ = os.ReadFile(file); return len(pid) > 0 })
	caller.Process.Kill()
	caller.Wait()
	awaitDeath(t, string(pid))
}

func TestMask_WithinValues(t *testing.T) {
	env := Env{"ETCDCTL_USER=root:one", "DSN=host=h password=two user=me", "ODBC=Uid=me;Pwd=three;", "PG=password='fo ur'", "USER=plain"}
	const want = "root:*** host=h password=*** user=me Uid=me;Pwd=***; '***' plain"
	if got := env.Mask("root:one host=h password=two user=me Uid=me;Pwd=three; 'fo ur' plain"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRun_MasksLabelledSecrets(t *testing.T) {
	for _, output := range []string{"Authorization: Bearer s3cr3t", `{"password":"s3cr3t"}`, "api_key: s3cr3t",
		"token=xxxxs3cr3t " + strings.Repeat("y", 292)} { // the excerpt begins within the value
		o := Run(t.Context(), Command{Name: "healthy", Line: `echo "$1"; exit 1`, Args: []string{output}, Timeout: time.Hour})
		if !strings.Contains(o.Failure, "***") || strings.Contains(o.Failure, "s3cr3t") {
			t.Errorf("got %q", o.Failure)
		}
	}
}
