package driver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model/manifest"
)

// Attempt is a client check that has not run yet.
type Attempt struct {
	manifest.ClientCheck
	// Login is set if Try presents a password.
	Login bool
	// Try may run beside other attempts, so it must not look settings up. It is nil if the Check has its result already.
	Try func(context.Context) error
	// Crash, if not nil, is called once Try has passed, and returns the check's LastCrash.
	Crash func() string

	request *webRequest // set if Try judges the answer to an HTTP request
}

// WithCrash gives each attempt a LastCrash that is known already.
func WithCrash(attempts []Attempt, crash string) []Attempt {
	for i := range attempts {
		attempts[i].LastCrash = crash
	}
	return attempts
}

// Try returns the attempt of one step.
func Try(step, target string, try func(context.Context) error) Attempt {
	return Attempt{ClientCheck: manifest.ClientCheck{Step: step, Target: target}, Try: try}
}

// TryLogin is Try for a step that presents a password.
func TryLogin(step, target string, try func(context.Context) error) Attempt {
	a := Try(step, target, try)
	a.Login = true
	return a
}

// Untried stands for a step that cannot be tried. remedy says how to allow it.
func Untried(step, target, remedy string) Attempt {
	return Attempt{ClientCheck: manifest.ClientCheck{Step: step, Target: target, Result: manifest.CheckUntried, Detail: remedy}}
}

// AsOptional returns the attempt with Optional set.
func (a Attempt) AsOptional() Attempt {
	a.Optional = true
	return a
}

// verdict is the error of an attempt whose result is not manifest.CheckFailed.
type verdict struct {
	error
	result manifest.CheckResult
}

func (v verdict) Unwrap() error { return v.error }

// Inconclusive marks an error that says nothing about the instance.
func Inconclusive(err error) error { return verdict{err, manifest.CheckUntried} }

// Refused marks the rejection of a password.
func Refused(err error) error { return verdict{err, manifest.CheckRefused} }

// Unreached marks a failure that a server behind the instance may have caused. It leaves nil and other marks as they are.
func Unreached(err error) error {
	if err == nil || errors.As(err, new(verdict)) {
		return err
	}
	return verdict{err, manifest.CheckUnreached}
}

// ErrPassedCostly is returned by an attempt that has passed, and whose check is Costly.
var ErrPassedCostly error = verdict{errors.New("the server has begun a handshake"), manifest.CheckPassed}

// ErrFollower is returned by the attempt of a step that only a leader takes. It needs no remedy, so no note names it.
var ErrFollower = Inconclusive(errors.New("the instance does not lead"))

// Login is the account with which the checks act as a client.
type Login struct{ User, Password, Database string }

// ClientLogin returns the account in the env file, or else known. Its User may be "".
func (in *Instance) ClientLogin(known Login) Login {
	l := Login{in.Setting("CLIENT_USER"), in.Secret("CLIENT_PASSWORD"), in.Setting("CLIENT_DATABASE")}
	if l.User == "" && l.Password == "" {
		l.User = known.User
		l.Password = in.Secret("CLIENT_PASSWORD", Found{known.Password, "the service's settings"})
	}
	l.Database = cmp.Or(l.Database, known.Database)
	return l
}

// LoginRemedy gives the lines that allow a login.
func (in *Instance) LoginRemedy() string {
	return "add CLIENT_USER=NAME and CLIENT_PASSWORD=PASSWORD to " + in.EnvFile()
}

func (in *Instance) refusalRemedy() string {
	if in.Getenv("CLIENT_USER") != "" && in.Getenv("CLIENT_PASSWORD") == "" {
		return "add CLIENT_PASSWORD=PASSWORD to " + in.EnvFile()
	}
	return "correct the password in " + in.EnvFile() + ", or touch that file for another try"
}

// printClients runs the selected client checks.
func (d Driver) printClients(ctx context.Context, in *Instance) error {
	var selection manifest.CheckSelection
	if err := json.Unmarshal([]byte(cmp.Or(in.Getenv(manifest.CheckSelectionKey), "{}")), &selection); err != nil {
		return fmt.Errorf("%s is not valid: %w", manifest.CheckSelectionKey, err)
	}
	attempts := []Attempt{Untried("a client's request", "", in.skipRemedy())}
	if in.Getenv(manifest.CheckSkipKey) != "all" {
		err := in.checkLocal(ctx, d.Addresses)
		if err != nil {
			return err
		}
		attempts, err = d.Clients(ctx, in)
		if err != nil {
			return err
		}
	}
	return json.NewEncoder(in.Stdout).Encode(in.RunAttempts(ctx, attempts, selection))
}

func (in *Instance) skipRemedy() string {
	return manifest.CheckSkipKey + " in " + in.EnvFile() + " leaves it out"
}

// selected returns each selected attempt once. Those that the env file skips are untried.
func (in *Instance) selected(attempts []Attempt, selection manifest.CheckSelection) (some []Attempt) {
	skipped := strings.Fields(strings.ReplaceAll(in.Getenv(manifest.CheckSkipKey), ",", " "))
	seen := map[string]bool{}
	for _, a := range attempts {
		if slices.Contains(skipped, a.Target) || slices.Contains(skipped, "all") {
			a = Untried("a client's request", a.Target, in.skipRemedy())
		}
		if !seen[a.Name()] && selection.Includes(a.ClientCheck) {
			some = append(some, a)
		}
		seen[a.Name()] = true
	}
	if len(some) > manifest.MaxChecks {
		limit := fmt.Sprintf("an instance has at most %d checks", manifest.MaxChecks)
		return append(some[:manifest.MaxChecks], Untried("each further listener", "", limit))
	}
	return some
}
