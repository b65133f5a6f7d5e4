package pkgmgr

import (
	"fmt"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// remedies holds the advice for the errors of apt and dnf when they fetch lists or packages. The first match counts.
var remedies = []struct {
	sign   *lazyregexp.Regexp
	advice string
}{
	{lazyregexp.New(`changed its '\w+' value|changed its default priority`),
		"if you expect that change, accept it with `apt-get update --allow-releaseinfo-change`"},
	{lazyregexp.New(`invalid for APT::Default-Release`), "correct that setting in /etc/apt/apt.conf.d"},
	{lazyregexp.New(`is not valid yet|is expired`), "check the host's clock, and whether the mirror is still kept up to date"},
	{lazyregexp.New(`GPG check FAILED|Public key for|not have any GPG`),
		"a patch imports no key: if you trust the repository's key (see gpgkey= in /etc/yum.repos.d), import it with `rpm --import`"},
	{lazyregexp.New(`GPG signature verification`), "a patch imports no key: run `dnf makecache`, and accept the key if you trust it"},
	{lazyregexp.New(`NO_PUBKEY|EXPKEYSIG|Missing key|is not signed`), "install the repository's current key"},
	{lazyregexp.New(`(?i)(could not|unable to) (connect|resolve)|temporary failure|connection (failed|refused|reset)|timed out|` +
		`unreachable|curl error \((6|7|28|52|56)\)| (429|50[0234]) |sync in progress|hash sum mismatch`),
		"a repository cannot be reached, which may be temporary: try again"},
}

// WithRemedy adds advice to an error of fetching. fallback is the advice for an unknown cause, or "".
func WithRemedy(err error, fallback string) error {
	if err == nil {
		return nil
	}
	for _, r := range remedies {
		if r.sign.MatchString(err.Error()) {
			return fmt.Errorf("%w; %s", err, r.advice)
		}
	}
	if fallback == "" {
		return err
	}
	return fmt.Errorf("%w; %s", err, fallback)
}

// RefreshError adds advice to the error of a refresh. configDir holds the entries of the repositories.
func RefreshError(err error, configDir string) error {
	return fmt.Errorf("refresh the package lists: %w", WithRemedy(err, "repair the repository or its entry in "+configDir))
}
