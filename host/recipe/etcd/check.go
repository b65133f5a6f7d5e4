package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// check proves what the other commands need, and the makers' conditions for the step to the new version. A member
// that is down is left to the probes, since the new version may be the cure.
func check(ctx context.Context, in *driver.Instance) error {
	to, err := newVersion(ctx, in)
	if err != nil {
		return err
	}
	c, self, err := connect(ctx, in)
	if err != nil || self.learning { // a learner answers none of the questions below
		return nil
	}
	if _, err := c.admin(ctx, "Auth/UserList", nil); err != nil && self.hasLeader {
		return err
	}
	if err := checkOwnMember(ctx, c, self); err != nil {
		return err
	}
	from, err := semver.NewVersion(self.version)
	if err != nil {
		return fmt.Errorf("etcd reports the version %q", self.version)
	}
	next, err := readOptions(in, in.Next)
	if err != nil {
		return err
	}
	err = checkStep(from, to, next, func() bool {
		_, err := c.call(ctx, "Auth/Authenticate", nil)
		return err == nil || !strings.Contains(err.Error(), "authentication is not enabled")
	})
	if err == nil && from.Minor() == 5 && to.Minor() == 6 {
		return checkV2Store(ctx, in, next)
	}
	return err
}

// checkV2Store returns an error if the member holds data of the v2 API, with which 3.6 does not start. etcdutl tidies
// the directory that it reads, so it gets one with links to the snapshots.
func checkV2Store(ctx context.Context, in *driver.Instance, option options) error {
	beside := filepath.Join(filepath.Dir(append(slices.Clip(in.Process().Args), "/usr/bin/etcd")[0]), "etcdutl")
	programs := []string{beside, "etcdutl", in.NewFile(beside)}
	i := slices.IndexFunc(programs, func(program string) bool { // that of 3.6 lacks the command
		help, err := exec.CommandContext(ctx, program, "check", "v2store", "--help").Output()
		return err == nil && strings.Contains(string(help), "v2store")
	})
	if i < 0 {
		return fmt.Errorf("the step to 3.6 needs the etcdutl of a recent 3.5, to look for data of the v2 API: install it as %s", beside)
	}
	dir, err := os.MkdirTemp("", "etcd-v2store")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	data := in.Path(cmp.Or(option("data-dir").Value, cmp.Or(option("name").Value, "default")+".etcd"))
	files, err := os.ReadDir(data + "/member/snap")
	err = errors.Join(err, os.MkdirAll(dir+"/member/snap", 0o700))
	for _, f := range files {
		if name := "/member/snap/" + f.Name(); strings.HasSuffix(name, ".snap") {
			err = errors.Join(err, os.Symlink(data+name, dir+name))
		}
	}
	if err != nil {
		return fmt.Errorf("look for data of the v2 API: %w", err)
	}
	wal := cmp.Or(in.Path(option("wal-dir").Value), data+"/member/wal")
	out, err := exec.CommandContext(ctx, programs[i], "check", "v2store", "--data-dir", dir, "--wal-dir", wal).CombinedOutput()
	switch {
	case err == nil:
		return nil
	case !strings.Contains(string(out), "detected custom"):
		return fmt.Errorf("etcdutl could not look for data of the v2 API: %.300s (%w): check that this user can read %s", out, err, data)
	}
	return fmt.Errorf("etcdutl check v2store: %.300s (%w): etcd 3.6 does not start with data of the v2 API: "+
		"migrate and delete it, then restart etcd once with --snapshot-count=1", out, err)
}

// newVersion runs the new program with the unit's flags, which proves that it still has each of them.
func newVersion(ctx context.Context, in *driver.Instance) (*semver.Version, error) {
	program, flags := "/usr/bin/etcd", []string{}
	if args := in.Next.Args; len(args) > 0 && filepath.Base(args[0]) == "etcd" {
		program, flags = args[0], args[1:]
	} else if args := in.Running.Args; len(args) > 0 && filepath.Base(args[0]) == "etcd" && filepath.IsAbs(args[0]) {
		program = args[0]
	}
	program = in.NewFile(program)
	out, err := exec.CommandContext(ctx, program, slices.Concat(flags, []string{"--version"})...).CombinedOutput()
	first, _, _ := strings.Cut(string(out), "\n")
	if err != nil {
		return nil, fmt.Errorf("%s does not run with the flags of the unit: %w: %s", program, err, first)
	}
	v, err := semver.NewVersion(strings.TrimPrefix(first, "etcd Version: "))
	if err != nil {
		return nil, fmt.Errorf("%s --version prints %q", program, first)
	}
	return v, nil
}

// checkOwnMember returns an error if URL leads to another member or a proxy, whose answers say nothing about this host.
func checkOwnMember(ctx context.Context, c *client, self status) error {
	if c.in.Getenv("URL") == "" && c.in.Running.PID != 0 {
		return nil // the URL is that of the unit's process
	}
	all, err := c.members(ctx)
	i := slices.IndexFunc(all, func(m member) bool { return m.id == self.id })
	if i < 0 {
		return cmp.Or(err, errors.New("the member is not in its cluster's list"))
	}
	if name := c.in.Getenv("MEMBER_NAME"); name == all[i].name || name == "" && c.in.IsLocal(ctx, hostsOf(all[i].peerURLs)...) {
		return nil
	}
	return c.in.Using(fmt.Errorf("URL leads to the member '%s', which does not seem to be this host's: set URL in %s to this host's member, or MEMBER_NAME if it is that", all[i].name, c.in.EnvFile()), "URL")
}

// oldest holds the release from which etcd's upgrade guides allow the step to the next minor version.
var oldest = map[uint64]*semver.Version{5: semver.MustParse("3.5.26"), 6: semver.MustParse("3.6.11")}

// checkStep applies the conditions of etcd's upgrade guides. next holds the options of the next start.
func checkStep(from, to *semver.Version, next options, hasAuth func() bool) error {
	v2, _ := strconv.ParseBool(next("enable-v2").Value)
	switch first := oldest[from.Minor()]; {
	case to.Minor() <= from.Minor():
	case to.Minor() > from.Minor()+1:
		return fmt.Errorf("etcd moves one minor version at a time, and %v follows %v: upgrade to 3.%d first", to, from, from.Minor()+1)
	case first != nil && from.LessThan(first):
		return fmt.Errorf("etcd %v must not be upgraded to %v: upgrade to %v or a later 3.%d first", from, to, first, from.Minor())
	case to.Minor() == 5 && hasAuth():
		return errors.New("etcd does not support a rolling upgrade to 3.5 with authentication enabled: run 'etcdctl auth disable' for the upgrade, and keep strangers away meanwhile")
	case to.Minor() == 6 && v2:
		return fmt.Errorf("etcd 3.6 has no v2 API: migrate its data, remove enable-v2 (%s), restart etcd, and run 'etcdutl check v2store'", next("enable-v2").Origin)
	}
	return nil
}
