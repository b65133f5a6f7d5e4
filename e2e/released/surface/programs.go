package surface

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// unlisted holds the hidden commands and the aliases, which appear in no help text.
var unlisted = []string{
	"theseus help", "theseus man", "theseus service detect", "theseus system ha failOverSafe", "theseus system upgrade remove",
	"theseusd finish-self-upgrade", "theseusd heal", "theseusd man", "theseusd restore-services", "theseusd seed",
	"theseusd self-check", "theseusd supervise-migration", "theseusd watch",
}

// Parts of a help text.
var (
	commandLine  = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) +[A-Z]`)
	flagLine     = regexp.MustCompile(`(?m)^  (?:(-\w),|   ) (--[\w-]+)`)
	exitCodeLine = regexp.MustCompile(`(?m)^  (\d+) +\w`)
	variable     = regexp.MustCompile(`\bTHESEUS_[A-Z_]+`)
)

// addPrograms builds both programs and adds the names in their help texts. The daemon's settings and
// environment variables are derived from its flags.
func (s Surface) addPrograms(ctx context.Context, root, bin string) error {
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", bin+"/", "./cmd/theseus", "./cmd/theseusd")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the programs: %w\n%s", err, out)
	}
	commands := []string{"theseus", "theseusd"}
	for _, command := range unlisted {
		// For an unknown command, help fails, prints a complaint, or prints the parent's help.
		parent, _ := help(ctx, bin, command[:strings.LastIndex(command, " ")])
		if own, err := help(ctx, bin, command); err == nil && own != parent && !strings.HasPrefix(own, "Unknown help topic") {
			commands = append(commands, command)
		}
	}
	for _, command := range commands {
		if err := s.addCommand(ctx, bin, command); err != nil {
			return err
		}
	}
	return nil
}

// addCommand adds a command and those below it.
func (s Surface) addCommand(ctx context.Context, bin, command string) error {
	text, err := help(ctx, bin, command)
	if err != nil {
		return err
	}
	about, usage, _ := strings.Cut(text, "\nUsage:\n")
	for _, code := range exitCodeLine.FindAllStringSubmatch(about, -1) {
		s.add("exit codes of "+command, code[1])
	}
	s.add("command " + command)
	program, _, nested := strings.Cut(command, " ")
	if !nested {
		s.add("command "+command, variable.FindAllString(text, -1)...)
	}
	for _, flag := range flagLine.FindAllStringSubmatch(usage, -1) {
		s.add("command "+command, strings.Fields(flag[1]+" "+flag[2])...)
	}
	for _, sub := range commandLine.FindAllStringSubmatch(usage, -1) {
		if sub[1] == program { // a line of the usage or of an example
			continue
		}
		if err := s.addCommand(ctx, bin, command+" "+sub[1]); err != nil {
			return err
		}
	}
	return nil
}

// help uses the help command, because some commands do not parse --help and would run.
func help(ctx context.Context, bin, command string) (string, error) {
	words := strings.Fields(command)
	out, err := exec.CommandContext(ctx, filepath.Join(bin, words[0]), append([]string{"help"}, words[1:]...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("help of %s: %w\n%s", command, err, out)
	}
	return string(out), nil
}
