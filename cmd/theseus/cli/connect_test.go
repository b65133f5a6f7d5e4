package cli

import (
	"crypto/x509"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestRun_NoLoginAsksForSudo(t *testing.T) {
	for endpoint, want := range map[string]string{"": "sudo", "https://n2:8092": "x509"} {
		var out strings.Builder
		home := map[string]string{"HOME": t.TempDir()}
		a := &App{Env: func(name string) string { return home[name] }, Stderr: &out, flags: flags{endpoint: endpoint}}
		c := &cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: func(*cobra.Command, []string) error {
			if _, err := a.connect(); err != nil {
				return err
			}
			return x509.UnknownAuthorityError{}
		}}
		a.Run(t.Context(), c, []string{})
		if first, _, _ := strings.Cut(out.String(), "\n"); !strings.Contains(first, want) {
			t.Errorf("endpoint %q: got %s", endpoint, &out)
		}
	}
}
