package api

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/store/fsm"
)

// scrubber returns a scrubber that also masks the secrets known to this member.
func (a *API) scrubber() *scrub.Scrubber {
	known := slices.Concat(a.Process.Secrets(), envSecrets(os.Environ()))
	files, _ := filepath.Glob(filepath.Join(a.ServiceRoot, "/etc/theseus/services/*.env"))
	for _, file := range files {
		env, _ := shell.ReadEnv(file) // if only root may read the file, the root helper has already masked its values
		known = append(known, envSecrets(env)...)
	}
	// If the records cannot be read, the URLs and keys of notification receivers are still masked by pattern.
	a.Store.View(func(v *fsm.View) error {
		box, err := fsm.Past{View: v}.Outbox()
		for _, r := range box.Receivers {
			known = append(append(known, r.URL, r.Secret, strings.TrimPrefix(r.Secret, "whsec_")), scrub.OfURL(r.URL)...)
		}
		return err
	})
	servers, _ := fsm.Read(a.Store, (*fsm.View).AlertServers) // likewise
	for _, s := range servers {
		known = slices.Concat(known, scrub.OfURL(s.URL), scrub.OfHeader(s.Header))
	}
	return scrub.New(known)
}

// envSecrets returns the secret values in a list of KEY=value.
func envSecrets(env []string) []string {
	secrets := slices.DeleteFunc(shell.Env(env).Secrets(), func(value string) bool {
		_, err := os.Lstat(value)
		return filepath.IsAbs(value) && err == nil // such as PWD, or the path of a key
	})
	for _, pair := range env {
		key, value, _ := strings.Cut(pair, "=")
		switch key = strings.ToUpper(key); {
		case key == "THESEUS_KEY", key == "RS_KEY":
			_, password, _ := strings.Cut(value, ":")
			secrets = append(secrets, password)
		case strings.HasSuffix(key, "_HEADERS"):
			for header := range strings.SplitSeq(value, ",") {
				_, encoded, _ := strings.Cut(header, "=")
				plain, _ := url.PathUnescape(encoded)
				secrets = append(secrets, encoded, plain[strings.LastIndex(plain, " ")+1:]) // also the credential alone, without a scheme such as Bearer
			}
		case strings.Contains(value, "://"), strings.HasSuffix(key, "_PROXY") && key != "NO_PROXY":
			for one := range strings.SplitSeq(value, ",") {
				secrets = append(secrets, scrub.OfURL(one)...)
			}
		}
	}
	return secrets
}
