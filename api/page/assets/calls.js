// The buttons of each call, by its typed cause. A button has the properties of Open, or is a link to a view.
import { Approve } from "./dialogs/approve.js";
import { HostRun } from "./dialogs/host_run.js";
import { Label } from "./dialogs/label.js";
import { Request } from "./dialogs/request.js";
import { SetSchedule } from "./dialogs/schedule.js";
import { TestAlerts } from "./dialogs/test_alerts.js";
import { Allow, PartSuspects, Withhold } from "./dialogs/withhold.js";
import { pathOf } from "./hosts.js";

const view = (label, link) => () => ({ label, link });
const [hostList, services, staged] = [
  view("Show the hosts", "#/hosts"), view("Show the services", "#/services"), view("Show the staged patch", "#/upgrade")];

// steer binds its request to the state of a kind, which is by default the verb.
const steer = (label, verb, text, { kind = verb, ...more } = {}) => ({ run, states }) =>
  (run ? { label, dialog: Request, path: `runs/${run}/${verb}`, text, state: states[`${kind}/${run}`], ...more } : []);
const resume = steer("Resume the run", "resume", "The remaining hosts get their turns.");
const stop = steer("Stop the run", "stop", "No further turn begins. The hosts that are done keep their changes.",
  { danger: true, kind: "unstage" });
const accept = (label, finding, text) =>
  steer(label, "resume", text, { danger: true, body: { ignore: [finding] }, kind: finding === "alerts" ? "alerts" : "resume" });
const acceptLoss = (finding) => accept("Accept the loss", finding, "The run goes on, and the other hosts may lose the same.");
const acceptNoUndo = accept("Go on without it", "undo", "The run goes on, also on other hosts that lose a way back. A bad update may then stay.");
const acceptAlerts = accept("Accept the alerts", "alerts", "The run goes on despite the present alerts. Another alert holds it again.");
const acceptSilence = accept("Go on without Prometheus", "alerts", "The run goes on, although nobody knows which alerts fire.");

const approve = ({ run }) => (run ? { label: "Review and approve", look: "main", dialog: Approve, run } : []);
const undo = ({ undo: run }) => (run ? { label: "Undo the patch", dialog: HostRun, noun: "undo", run } : []);
const part = ({ run }) => ({ label: "Name the bad update", dialog: PartSuspects, run });
const testAlerts = () => ({ label: "Ask Prometheus now", dialog: TestAlerts });

const eachHost = (button) => ({ hosts, peers, states }) =>
  hosts.map((name) => ({ dialog: Request, state: states[`host/${name}`], ...button(name, peers) }));
const giveUp = eachHost((name) => ({ label: `Give up ${name}`, path: pathOf(name, "give-up"), danger: true,
  text: "Its turn ends, the run fails, and its updates are withheld. Until it is healthy, the host counts as down." }));
const putBack = eachHost((name) => ({ label: `Put ${name} back`, method: "DELETE", path: pathOf(name, "maintenance"),
  text: "Do this only once the work on it is done. The host starts its services, and is back in service once it is healthy." }));
const remove = eachHost((name, peers) => ({ label: `Remove ${name}`, role: "admin", danger: true, method: "DELETE",
  path: `system/consensus/node/${peers.find((peer) => peer.Name === name)?.ConsensusID}`,
  text: "Do this only if the host is gone for good. To join again it needs an empty data directory and a join token." }));

const patch = (label, schedule, more) => ({ label, dialog: HostRun, noun: "patch", schedule, ...more });
const unstaged = { first: "", bake: "", requireApproval: false };
const dryRun = ({ schedule }) => patch("Check with a dry run", schedule);
const refresh = ({ hosts }) => patch("Refresh with a dry run", undefined, { preset: { options: { ...unstaged, on: hosts.join() } } });
const secure = ({ schedule }) => patch("Patch now", schedule, { preset: { security: true } });
const cure = () => patch("Install a cure", undefined, { needsPackages: true, preset: { options: { ...unstaged, on: "" } } });

const editSchedule = ({ schedule }) => ({ label: "Edit the schedule", dialog: SetSchedule, name: schedule });
const acceptUnproven = (call) => ({ ...editSchedule(call), label: "Accept that staging differs", accept: "unproven" });
const addSchedule = ({ hosts }) => ({ label: "Add a schedule", dialog: SetSchedule, on: hosts.join() });
const relabel = ({ hosts }) => ({ label: "Label these hosts", dialog: Label, names: hosts, chosen: hosts });

const withhold = ({ name, version }) => ({ label: `Withhold ${name}`, dialog: Withhold, name, version });
const allow = ({ name, version, why, states }) => ({ label: `Allow ${name}`, dialog: Allow,
  entry: { package: name, version, reason: why, confirm: states[`withheld/${name}${version ? `=${version}` : ""}`] } });

// A cause whose only remedy is a command for root on a host has no entry.
const buttons = {
  "lost": [giveUp],
  "failed": [undo],
  "given-up": [undo],
  "first-lost": [hostList, remove],
  "unrepaired": [stop],
  "left-down": [services],
  "network": [undo, acceptLoss("network")],
  "losses": [undo, acceptLoss("losses")],
  "way-back": [acceptNoUndo, stop],
  "bake-silent": [hostList, remove],
  "bake-stopped": [undo],
  "bake-fault": [undo],
  "maintenance": [putBack],
  "maintenance-missed": [putBack],
  "paused": [resume, stop],
  "staged": [staged],
  "approval": [approve],
  "alert": [testAlerts, acceptAlerts],
  "alert-bake": [undo, acceptAlerts],
  "alert-repeated": [undo, acceptAlerts],
  "alerts-unknown": [testAlerts, acceptSilence],
  "alerts-silent": [testAlerts],
  "shared-address": [hostList],
  "relapsed": [undo, cure],
  "unhealthy": [services, cure],
  "ill-first": [undo],
  "refused": [dryRun, editSchedule],
  "suspects": [part],
  "suspect-kernel": [part],
  "suspect-left": [allow, withhold],
  "unproven": [withhold, acceptUnproven],
  "unlisted": [hostList],
  "source": [refresh],
  "security": [secure],
  "security-unavailable": [hostList],
  "security-paused": [resume],
  "security-withheld": [allow],
  "down": [hostList, remove],
  "no-schedule": [addSchedule],
  "unscheduled": [relabel, addSchedule],
};

export const callOf = (calls, id) => calls?.find((call) => call.wait?.run === id);

// isInHeadline reports whether the headline of a call's run says the same as the call.
export const isInHeadline = (call) => ["lost", "failed", "given-up", "unrepaired", "paused", "approval", "bake-silent"].includes(call.wait?.cause);

export function buttonsOf(call, peers, states = {}) {
  const [name, version] = call.version?.split("=") ?? [];
  const facts = { hosts: [], ...call.wait, schedule: call.schedule ?? "", undo: call.undo ?? call.wait?.run, name, version, peers, states };
  return (buttons[call.wait?.cause] ?? []).flatMap((button) => button(facts));
}
