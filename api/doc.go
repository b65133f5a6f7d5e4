// Package api is a member's HTTP API. Start at routes.go, which registers the routes or names the function that does.
//
// Every handler is a method of API, and returns a status, a body and an error. It calls the rest of the daemon through
// Deps (deps.go). Package access authenticates the caller, and package rest parses requests and writes responses.
//
// A route declares its role and all of its inputs. Anything else is refused, because an ignored filter or dry-run
// flag is dangerous. Routes are served before the store opens, since clients already wait on the inherited socket.
//
// The files, by the start of their names:
//
//   - gate, confirm, guards, errors: what happens before and after a handler.
//   - info, users, keys, jobs, notifications, health: the routes of that name.
//   - uploads, upgrade, inspection, tracking, runs, history: staging a package, and checking, steering and showing a run.
//   - services; host, steering, setup: the services; the hosts, with their blackouts, alerts and the estate file.
//   - consensus, failover, invitations, authorities, restart: the members.
//   - backup, restore: backups, and the restore of single profiles into a running cluster.
//   - profile: Digital Rebar's profiles and their params. The tracking profile is rendered from a run, not stored.
//   - rebar: the other routes that Digital Rebar's clients call. Object types that Theseus lacks have empty lists.
//   - events: the stream of changes, as server-sent events or over a websocket.
//   - support: members' logs and support bundles. They need no leader, and secrets are masked before they leave a member.
package api
