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

func TestMask_PasswordsInsideValues(t *testing.T) {
	env := Env{"ETCDCTL_USER=root:one", "DSN=host=h password=two user=me", "ODBC=Uid=me;Pwd=three;", "PG=password='fo ur'", "USER=plain"}
	const want = "root:*** host=h password=*** user=me Uid=me;Pwd=***; '***' plain"
	if got := env.Mask("root:one host=h password=two user=me Uid=me;Pwd=three; 'fo ur' plain"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRun_MasksLabelledSecrets(t *testing.T) {
	for _, output := range []string{"Authorization: Bearer s3cr3t", `{"password":"s3cr3t"}`, "api_key: s3cr3t",
		"token=xxxxs3cr3t " + strings.Repeat("y", 292)} { // the excerpt begins in the middle of the secret
		o := Run(t.Context(), Command{Name: "healthy", Line: `echo "$1"; exit 1`, Args: []string{output}, Timeout: time.Hour})
		if !strings.Contains(o.Failure, "***") || strings.Contains(o.Failure, "s3cr3t") {
			t.Errorf("got %q", o.Failure)
		}
	}
}

func TestRun_ShowsPathAndUser(t *testing.T) {
	env := Env{"ETCDCTL_KEY=/etc/etcd/pki/client.key", "PASSWORD_FILE=/absent/pw", "USE_AUTH=1", "TOKEN=/Xy3/abc+"}
	o := Run(t.Context(), Command{Name: "healthy", Env: env, User: User{Name: "etcd"}, Timeout: time.Hour,
		Line: `echo "open $ETCDCTL_KEY: permission denied; $PASSWORD_FILE 127.0.0.1 $TOKEN"; exit 1`})
	if want := "healthy failed (exit status 1) as the user etcd: open /etc/etcd/pki/client.key: permission denied; /absent/pw 127.0.0.1 ***"; o.Failure != want {
		t.Errorf("got %q, want %q", o.Failure, want)
	}
}
