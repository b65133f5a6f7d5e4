package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Context returns the context that the user named. If none was named and no endpoint is given, it returns the
// current context. The result is empty if no context applies. A context's login is sent only to its own
// endpoints.
func (a *App) Context() (c Login, err error) {
	if a.flags.context == "" && a.flags.endpoint != "" {
		return c, nil
	}
	book, err := ReadContexts(ContextsPath(a.Env))
	name := cmp.Or(a.flags.context, book.Current)
	if err != nil || name == "" {
		return c, err
	}
	found, err := book.Named(name)
	if err != nil {
		return c, err
	}
	return *found, nil
}

// Remember saves the members' endpoints in the context in use, so that members that joined after the login
// serve as fallbacks. It ignores responses from an unverified server.
func (a *App) Remember(peers []model.Peer) {
	in, err := a.Context()
	if err != nil || in.Name == "" || a.flags.insecure || !in.Meet(peers) {
		return
	}
	err = ChangeContexts(ContextsPath(a.Env), func(b *Contexts) error {
		known, err := b.Named(in.Name)
		if err == nil && known.Same(in) { // the name may refer to another cluster by now
			known.Meet(peers)
		}
		return err
	})
	if err != nil {
		a.Tell(nil, "could not save the members of %s: %v", in.Name, err)
	}
}

// Target returns the endpoints to log in to, from the argument, the flags and environment, or the context, in
// that order. It also returns the context name, if one was given.
func (a *App) Target(typed ...string) (endpoints []string, context string, err error) {
	if len(typed) > 0 { // a typed endpoint may belong to a different cluster than the current context
		return typed[:1], a.flags.context, nil
	}
	if named := splitEndpoints(a.flags.endpoint); len(named) > 0 {
		return named, a.flags.context, nil
	}
	book, err := ReadContexts(ContextsPath(a.Env))
	if err != nil {
		return nil, "", err
	}
	if c, err := book.Named(cmp.Or(a.flags.context, book.Current)); err == nil && len(c.Endpoints) > 0 {
		return c.Endpoints, c.Name, nil
	}
	return []string{defaultEndpoint}, a.flags.context, nil
}

// Current returns the context that a command without flags uses, and the variable that selects it, if any. An
// endpoint in the environment overrides all contexts.
func (a *App) Current(b Contexts) (name, variable string) {
	if name := a.Env("THESEUS_CONTEXT"); name != "" {
		return name, "THESEUS_CONTEXT"
	}
	if set := set(a.Env, endpointVariables()...); len(set) > 0 {
		return "", set[0]
	}
	return b.Current, ""
}

func endpointVariables() []string { return WithAliases("THESEUS_ENDPOINT") }

func loginVariables() []string { return []string{"THESEUS_TOKEN", "THESEUS_KEY", "RS_TOKEN", "RS_KEY"} }

// set returns the variables that have a value.
func set(env func(string) string, variables ...string) []string {
	return slices.DeleteFunc(variables, func(name string) bool { return env(name) == "" })
}

// Unused explains why commands would not use the current context c, with a remedy. It returns "" if they
// would.
func (a *App) Unused(c Login) string {
	logins := set(a.Env, loginVariables()...)
	if len(logins) > 0 && strings.HasPrefix(a.Env(logins[0]), c.User+":") {
		logins = nil // the variable names the context's own user
	}
	wrong := set(a.Env, endpointVariables()...)
	to := strings.Join(splitEndpoints(a.flags.endpoint), ", ")
	switch name := a.Env("THESEUS_CONTEXT"); name {
	case "":
	case c.Name:
		wrong = nil
	default:
		wrong, to = append([]string{"THESEUS_CONTEXT"}, wrong...), name
	}
	switch {
	case len(wrong) > 0:
		return fmt.Sprintf("%s is set and overrides the context: commands use %s. To use %s, run `unset %s`",
			wrong[0], to, c.Name, strings.Join(slices.Concat(wrong, set(a.Env, "THESEUS_CA_CERT"), logins), " "))
	case len(logins) > 0:
		return fmt.Sprintf("%s is set and overrides the context's login. To act as %s, run `unset %s`", logins[0], cmp.Or(c.User, "that user"), strings.Join(logins, " "))
	}
	return ""
}
