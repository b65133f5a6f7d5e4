// Package simulation has only tests. They take a cluster through every kind of run, with faults
// drawn from a seed, check invariants, and compare the decisions with the files in testdata.
//
// The driver, the tables, the state machine, the operator's controls, the agent and the
// rolling restart are the real ones. Raft, the main loop, the runner of jobs, the swap of theseusd
// and the hosts, with their packages and reboots, are models.
// Time is that of testing/synctest; see clock_test.go.
//
// A seed draws the cluster, bad versions, faults and the operator's requests. The tests TestStress add stale reads,
// failing migrations and large clusters, for upgrades of theseusd only.
//
// The tests TestMigrations play stories of a service's migrations. Their judge, in migration_judge_test.go, requires
// that two attempts never overlap, and that each phase runs at its time, once for each cluster.
//
// The tests TestOutage do the same for an offline migration; the flag -outages sets the seeds of their sweep. The judge, in
// outage_judge_test.go, requires that a version runs only on data that fits it. An acknowledged write must be in the data,
// or with consent in the named copy. Timers, workers, starts by hand and clients on other machines write too.
//
// The tests TestTeams let five pipelines release their services at once, beside patches and an upgrade of Theseus; the flags -teams
// and -first-team set the seeds of their sweep. Their judges are in teams_judge_test.go.
//
// In all of them, result_judge_test.go requires that the result of a try in the history never changes, except for its marks.
// needs_judge_test.go requires that the screen, the param, the messages, the metrics, the dashboard and the history agree on
// whether a run needs a person, and that a service which a run has left down needs one. It judges each change of a phase and
// a sample of the other commands. With the flag -every-step it judges all of them, as `make test-all` does in the stories.
//
// # Recorded decisions
//
// testdata has a digest for each seed, and a few whole traces. They hold no message text, so a refactoring or a rewording
// must leave them unchanged. After an intended change of behaviour, run the tests with -update, and review the diff. If only
// a digest differs, print its trace with -v -run 'Sweep/service-upgrade/^7$' before and after the change.
// The flag -seeds 500 checks the invariants on more seeds.
//
// # Years
//
// The tests TestYear leave five hosts alone with weekly schedules. A sweep draws one or two schedules, one or two platforms,
// packages that only some hosts have, bad versions, blackouts, alerts, approvals and other events. TestYear_Proofs,
// TestYear_Stories and TestYear_Holds play each event as a short story. A year fails in these cases:
//
//   - year_judge_test.go: a host gets a version that the rule of proofs forbids, or a turn ignores its schedule's present
//     window or hosts. The judge counts each version's healthy time on the simulated hosts, and reads none of Theseus's
//     clocks or proofs.
//   - year_judge_holds_test.go: a turn begins in a blackout, or 10 s into an alert or a silence of Prometheus. Or a host gets
//     a version without the approval that its schedule requires.
//   - year_operator_test.go: a call is needless, or its command is unsafe or does not work.
//   - year_sweep_test.go: a host lacks a good version, or a call is open, after two quiet weeks. With two schedules, a week
//     with a search is not quiet.
//
// The flags -run TestYear_Sweep -years 20 -weeks 52 play more seeds, from -first-year on, each in 15 to 30 s of CPU. A process
// plays one year at a time, so start one for each core. A failure prints its trace. The flag -twice plays each seed again and
// compares the traces, apart from the random ends of run IDs.
//
// The bake takes 20 s, and the daemons stop for the days in between. The package manager is a model, so the years do not
// test apt, dnf or the root helper.
package simulation
