package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/textfile"
)

// Ask prompts the user, and returns fallback for an empty answer. An interrupt or end of input returns
// context.Canceled.
func (a *App) Ask(ctx context.Context, question, fallback string) (string, error) {
	fmt.Fprint(a.Stderr, table.Printable(question), shown(fallback), ": ")
	answer, err := a.answer(ctx, func() (string, error) { return line(a.Stdin) })
	if err != nil {
		fmt.Fprintln(a.Stderr)
		return "", err
	}
	return cmp.Or(strings.TrimSpace(answer), fallback), nil
}

func shown(fallback string) string {
	if fallback == "" {
		return ""
	}
	return " [" + table.Printable(fallback) + "]"
}

// askSecret prompts with echo off, and always restores echo.
func (a *App) askSecret(ctx context.Context, question string) (string, error) {
	file, is := a.Stdin.(*os.File)
	if !is {
		return "", fmt.Errorf("ask for the %s: stdin is not a terminal", question)
	}
	fmt.Fprint(a.Stderr, question, ": ")
	defer fmt.Fprintln(a.Stderr)
	fd := int(file.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", fmt.Errorf("ask for the %s: %w", question, err)
	}
	defer term.Restore(fd, before)
	return a.answer(ctx, func() (string, error) {
		secret, err := term.ReadPassword(fd)
		return string(secret), err
	})
}

// Secret prompts for a new password on a terminal, or else reads the first line of stdin.
func (a *App) Secret(ctx context.Context, question string) (string, error) {
	raw, err := a.secretLine(ctx, question)
	if err != nil {
		return "", err
	}
	password, err := textfile.Secret(raw)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	if password != strings.TrimSpace(password) { // in cmd.exe, `echo PASSWORD > FILE` adds a trailing space
		fmt.Fprintln(a.Stderr, "warning: the password begins or ends with a space, which is part of it")
	}
	return password, nil
}

// ExistingSecret is like Secret for an existing password. It returns the possible decodings of the input, in
// the order to try them.
func (a *App) ExistingSecret(ctx context.Context, question string) ([]string, error) {
	raw, err := a.secretLine(ctx, question)
	return textfile.Readings(raw), err
}

func (a *App) secretLine(ctx context.Context, question string) ([]byte, error) {
	if file, is := a.Stdin.(*os.File); is && term.IsTerminal(int(file.Fd())) {
		typed, err := a.askSecret(ctx, question)
		return []byte(typed), err
	}
	raw, err := textfile.FirstLine(a.Stdin)
	if err != nil {
		return nil, fmt.Errorf("read the password from stdin: %w", err)
	}
	if textfile.Readings(raw)[0] == "" {
		return nil, errors.New("read the password from stdin: there is no password on its first line")
	}
	return raw, nil
}

// AskYes asks a yes/no question. The default is no.
func (a *App) AskYes(ctx context.Context, question string) (bool, error) {
	answer, err := a.Ask(ctx, question+" (yes or no)", "no")
	lower := strings.ToLower(answer)
	return lower == "yes" || lower == "y", err
}

// answer waits for read or an interrupt. The read itself cannot be cancelled.
func (a *App) answer(ctx context.Context, read func() (string, error)) (string, error) {
	type answer struct {
		text string
		err  error
	}
	got := make(chan answer, 1)
	go func() {
		text, err := read()
		got <- answer{text, err}
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case g := <-got:
		if errors.Is(g.err, io.EOF) {
			return "", context.Canceled
		}
		return g.text, g.err
	}
}

// line reads one line without buffering, since the next line may answer another prompt.
func line(r io.Reader) (string, error) {
	var all []byte
	for b := make([]byte, 1); ; {
		n, err := r.Read(b)
		if n > 0 && b[0] == '\n' {
			return string(all), nil
		}
		all = append(all, b[:n]...)
		if err != nil {
			return "", err
		}
	}
}
