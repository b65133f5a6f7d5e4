package dnf

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file asks rpm why it would refuse a transaction.

// ProblemKind is rpm's words for a kind of Problem.
type ProblemKind string

const (
	Needed     ProblemKind = "is needed by"
	Conflicts  ProblemKind = "conflicts with"
	Obsoleted  ProblemKind = "is obsoleted by"
	SharedFile ProblemKind = "conflicts with file from package"
)

// Problem is an objection of one package to a transaction.
type Problem struct {
	Kind      ProblemKind
	Subject   string // a capability such as "lib >= 2"; for SharedFile, a path
	Package   string // the name of the package that objects
	Installed bool   // that package is installed, and not one of the transaction's files
	Other     string // for SharedFile, the name of the transaction's package that has the path too
}

// Concerns reports whether a package has a capability that the problem names, in whichever version.
func (p Problem) Concerns(h Header) bool {
	return slices.ContainsFunc(capabilityNames(p.Subject), func(name string) bool {
		return slices.Contains(h.Provides, name) || slices.Contains(h.Files, name)
	})
}

// capabilityNames returns the words of a capability. A rich one, such as "(a >= 1 if b(x86-64))", has several names among them.
func capabilityNames(capability string) (names []string) {
	for word := range strings.FieldsSeq(capability) {
		word = strings.TrimLeft(word, "(")
		for strings.HasSuffix(word, ")") && strings.Count(word, ")") > strings.Count(word, "(") {
			word = strings.TrimSuffix(word, ")")
		}
		names = append(names, word)
	}
	return names
}

// UpgradeOptions make rpm replace every installed version of a package with that of a file, even with the same or a lower one.
// The caller answers for the origin of the files.
func UpgradeOptions() []string {
	return []string{"--upgrade", "--oldpackage", "--replacepkgs", "--nosignature"}
}

// UpgradeProblems returns the objections to the installation of some rpm files. It does not check their content, or the disk space.
func UpgradeProblems(ctx context.Context, files []string) ([]Problem, error) {
	if len(files) == 0 {
		return nil, nil
	}
	args := slices.Concat(UpgradeOptions(), []string{"--nodigest", "--ignoresize"}, files)
	problems, err := testTransaction(ctx, args)
	if err != nil || len(problems) == 0 || problems[0].Kind == SharedFile {
		return problems, err
	}
	more, err := testTransaction(ctx, append(args, "--nodeps")) // rpm has not come to the files
	return append(problems, more...), err
}

// EraseProblems returns the objections to the removal of some installed packages.
func EraseProblems(ctx context.Context, packages []Header) ([]Problem, error) {
	if len(packages) == 0 {
		return nil, nil
	}
	args := []string{"--erase"}
	for _, h := range packages {
		args = append(args, h.Label())
	}
	return testTransaction(ctx, args)
}

// CheckSpace fails if the disks lack the space for the installation of some rpm files.
func CheckSpace(ctx context.Context, files []string) error {
	_, err := testTransaction(ctx, slices.Concat(UpgradeOptions(), []string{"--nodigest", "--nodeps", "--replacefiles"}, files))
	return err
}

// testTransaction returns an error only if rpm fails without a Problem.
func testTransaction(ctx context.Context, args []string) ([]Problem, error) {
	out, err := pkgmgr.Run(ctx, "sh", append([]string{"-c", `exec "$0" --test "$@" 2>&1`, "rpm"}, args...)...)
	if err == nil {
		return nil, nil
	}
	if problems := parseProblems(out); len(problems) > 0 {
		return problems, nil
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, testError(out)
}

type testError string

func (e testError) Error() string { return "rpm's test failed: " + pkgmgr.QuoteCause(string(e)) }

// labelParts matches the name and the architecture in NAME-VERSION-RELEASE.ARCH.
const labelParts = `(\S+)-[^-\s]+-[^-\s]+\.(\w+)`

var (
	sharedFileRow = lazyregexp.New(`^\tfile (.*) from install of ` + labelParts + ` ` + string(SharedFile) + ` ` + labelParts + `$`)
	dependencyRow = lazyregexp.New(`^\t(.*) (` + string(Needed+"|"+Conflicts+"|"+Obsoleted) + `) (\(installed\) )?` + labelParts + `$`)
)

func parseProblems(output string) (all []Problem) {
	for line := range strings.SplitSeq(output, "\n") {
		if m := sharedFileRow.FindStringSubmatch(line); m != nil {
			all = append(all, Problem{Kind: SharedFile, Subject: m[1], Other: rpmName(m[2], m[3]), Package: rpmName(m[4], m[5]),
				Installed: true})
		} else if m := dependencyRow.FindStringSubmatch(line); m != nil {
			all = append(all, Problem{Kind: ProblemKind(m[2]), Subject: m[1], Installed: m[3] != "", Package: rpmName(m[4], m[5])})
		}
	}
	return all
}
