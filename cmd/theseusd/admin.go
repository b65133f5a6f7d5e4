package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// adminPassword is the file in which a cluster's first start stores the first user's password.
const (
	adminPassword = "admin-password"
	adminName     = "admin"
	passwordPoll  = time.Second // minimum interval between checks of that file
)

// firstAdmin returns the first user of a new cluster. The password comes from the environment, or is
// generated and saved to a file, which a repeated first start reuses.
func firstAdmin(dataDir string) (model.User, error) {
	password, err := givenPassword()
	if err == nil && password == "" {
		password, err = writtenPassword(dataDir)
	}
	if err != nil {
		return model.User{}, fmt.Errorf("set the first password: %w", err)
	}
	return model.User{Name: adminName, Password: access.HashPassword(password), Role: "admin"}, nil
}

// logFirstAdmin logs that a new cluster was created, and how to log in. The message also explains the election
// warning that Raft has just logged.
func logFirstAdmin(dataDir string, log *slog.Logger) {
	where := filepath.Join(dataDir, adminPassword)
	if given, _ := givenPassword(); given != "" {
		where = "THESEUS_ADMIN_PASSWORD"
	}
	log.Info("created a new single-member cluster; the initial admin password is at this location", "user", adminName, "password-in", where)
}

// givenPassword returns the password in the environment without its trailing newline, or "".
func givenPassword() (string, error) {
	text, given := os.LookupEnv("THESEUS_ADMIN_PASSWORD")
	password := strings.TrimRight(text, "\r\n")
	if given && password == "" {
		return "", errors.New("THESEUS_ADMIN_PASSWORD is empty: set it to a password, or unset it to generate one")
	}
	return password, nil
}

func writtenPassword(dataDir string) (string, error) {
	path := filepath.Join(dataDir, adminPassword)
	raw, err := textfile.ReadVerbatim(path, textfile.Limit)
	if there := strings.TrimSpace(textfile.Readings(raw)[0]); err == nil && there != "" {
		return there, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	password := rand.Text()
	return password, durable.WriteBytes(path, 0o600, []byte(password+"\n"))
}

// firstPassword removes the initial password file when it is obsolete.
type firstPassword struct {
	path  string
	store *store.Store
	log   *slog.Logger
}

// run removes the file once the password was changed on any member, or its user was deleted. It returns when
// there is no file.
func (f *firstPassword) run(ctx context.Context) error {
	for tried := ""; ; {
		changed := f.store.Changed()
		text, err := textfile.ReadVerbatim(f.path, textfile.Limit)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		var hash string
		if err == nil {
			hash, err = f.hash()
		}
		if err == nil && hash != tried { // check each hash only once, since a check takes tens of milliseconds
			err = f.try(hash, textfile.Readings(text))
			tried = hash
		}
		if err != nil {
			f.log.Warn("could not remove the initial password file; delete it by hand", "file", f.path, "error", err)
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
			binary.Pause(ctx, passwordPoll) // rate limit, since every write signals a change
		}
	}
}

// hash returns the first user's password hash, or "" if there are no records yet. For a deleted or
// passwordless user it returns a hash that matches nothing.
func (f *firstPassword) hash() (hash string, err error) {
	err = f.store.View(func(v *fsm.View) error {
		if _, err := v.Cluster(); errors.Is(err, fsm.ErrNotFound) {
			return nil
		}
		user, err := v.User(adminName)
		if errors.Is(err, fsm.ErrNotFound) {
			err = nil
		}
		hash = cmp.Or(user.Password, access.HashOfNobody())
		return err
	})
	return hash, err
}

func (f *firstPassword) try(hash string, passwords []string) error {
	for _, password := range passwords {
		if fits, err := access.PasswordFits(hash, strings.TrimSpace(password)); err != nil || fits {
			return err
		}
	}
	f.log.Info("the initial password was changed; removing its file", "file", f.path)
	return durable.Remove(f.path)
}
