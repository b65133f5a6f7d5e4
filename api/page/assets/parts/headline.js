// The cluster's state as one sentence and three numbers in fixed positions.
import { quorumOf } from "../cluster.js";
import { hostRunTitle, nounOf } from "../hosts.js";
import { html } from "../html.js";
import { impactOf } from "../impact.js";
import { span, useClock } from "../moment.js";
import { namesOf, ofService } from "../services.js";
import { Icon } from "./icon.js";
import { openMigration } from "./migrations.js";
import { Prose } from "./prose.js";

export function Headline({ seen, members, calls = 0 }) {
  const { title, more } = sentence(seen, members);
  return html`<header class="headline">
    <div><h1 aria-live="polite">${title}</h1><p><${Prose} text=${more ?? ""} /></p></div>
    <dl><${Numbers} seen=${seen} members=${members} calls=${calls} /></dl>
  </header>`;
}

function sentence(seen, members) {
  const { upgrade } = seen;
  if (!upgrade || (upgrade.completed && upgrade.status === "finished")) return atRest(members);
  if (upgrade.restart) return restarting(upgrade, members);
  if (upgrade.hosts) return hostRun(upgrade);
  const { of, from, to } = namesOf(upgrade);
  const doing = (upgrade["working-state"] ?? "").replace(/^rolling back[^:]*: /, "");
  switch (upgrade.status) {
    case "staged":
      return { title: `${of}${to} is staged on ${all(members)}`, more: "Every member has verified its own copy. Nothing has changed yet." };
    case "finished":
      return { title: of && !members.every(isThrough) ? `${members.filter(isThrough).length} of ${members.length} hosts run ${of}${to}` : `${all(members, "All")} run ${of}${to}`, more: unfinished(upgrade) };
    case "failed":
      if (upgrade.outcome === "rolled-back") return { title: `Rolled back to ${of}${from}`, more: `${whyBack(upgrade)}${serving(members)}` };
      return { title: upgrade["roll-back"] === "failed" ? `The rollback to ${of}${from} has failed` : `The upgrade to ${of}${to} has failed`, more: `${upgrade["final-state"]}. ${serving(members)}` };
  }
  if (upgrade.paused) return { title: `Paused between ${of}${from} and ${to}`, more: `Asked by ${upgrade.paused.by}. ${serving(members)}` };
  if (upgrade["roll-back"]) return { title: `Rolling back to ${of}${from}`, more: doing || "The current step ends first." };
  const migration = openMigration(upgrade);
  if (migration?.state === "failed") return { title: `The migration ${migration.name} of ${of}${to} has failed`, more: migration.error };
  if (migration && !doing) return { title: `Migrating the data of ${of}${to}`, more: upgrade.migration.what };
  return { title: doing ? `Upgrading ${of}${from} → ${to}` : `Checking ${of}${to} on ${all(members)}`, more: doing || upgrade["waiting-for"]?.what };
}

// whyBack returns a sentence with the cause of a rollback, or "". The title has the beginning of the final state.
function whyBack(upgrade) {
  if (upgrade["asked-by"]) return `Asked by ${upgrade["asked-by"]}. `;
  const cause = upgrade["final-state"].match(/; cause: (.*)/s)?.[1];
  return cause ? `Cause: ${cause}. ` : "";
}

const isThrough = (member) => ["done", "skipped"].includes(member.step);

// unfinished describes the remaining work of an upgrade that is not completed.
function unfinished(upgrade) {
  if (ofService(upgrade) && !upgrade["rollback-possible"]) return "The upgrade is not completed, and cannot be rolled back.";
  return upgrade.outcome === "soaking" ? "Soaking: the upgrade can still be rolled back, and completes automatically." : "The upgrade is not completed: it can still be rolled back.";
}

function restarting(upgrade, hosts) {
  if (upgrade.status === "failed") return { title: `The restart of ${upgrade.service} has failed`, more: `${upgrade["final-state"]}. ${serving(hosts)}` };
  if (upgrade.status === "finished") return { title: upgrade["final-state"], more: serving(hosts) };
  return { title: upgrade.paused ? `The restart of ${upgrade.service} is paused` : `Restarting ${upgrade.service}`, more: upgrade["working-state"] ?? upgrade["waiting-for"]?.what };
}

function hostRun(upgrade) {
  const name = `The ${hostRunTitle(upgrade.hosts)}`;
  if (upgrade.status === "staged") return { title: "An offline patch of the hosts is staged", more: "Nothing has changed yet." };
  if (upgrade.status !== "working") return { title: `${name} has ${upgrade.status}`, more: upgrade["final-state"] };
  const doing = { patch: "Patching the hosts", reboot: "Rebooting the hosts", undo: "Undoing a patch" }[nounOf(upgrade.hosts)];
  return { title: upgrade.paused ? `${name} is paused` : doing, more: upgrade["working-state"] ?? upgrade["waiting-for"]?.what };
}

// serving describes the version that the cluster ended up running.
function serving(members) {
  const versions = [...new Set(members.map((member) => member.version))].join(" and ");
  if (members[0]?.service) return `Hosts run ${versions}.`;
  return members.some((member) => member.offline) ? `Members run ${versions}.` : `${all(members, "All")} serve, on ${versions}.`;
}

function atRest(members) {
  const silent = members.filter((member) => member.offline).map((member) => member.name);
  const versions = [...new Set(members.map((member) => member.version))];
  const { voters, up, needed } = quorumOf(members);
  const left = up - needed;
  const safety = left < 0 ? "no quorum: nothing can be written" : left === 0 ? `writing needs every member${up < voters ? " that is up" : ""}` : `the cluster works with ${left === 1 ? "one member" : `${left} members`} down`;
  const more = `Quorum is ${needed} of ${voters}: ${safety}.`;
  if (silent.length) return { title: `${silent.join(", ")} ${silent.length > 1 ? "do" : "does"} not answer`, more };
  if (versions.length > 1) return { title: `Members run ${versions.join(" and ")}`, more };
  return { title: members.length === 1 ? `${members[0].name} runs ${versions[0]}` : `${all(members, "All")} run ${versions[0]}`, more };
}

const unitOf = (members) => (members[0]?.service ? "host" : "member");

const all = (members, word = "all") => (members.length === 1 ? `the only ${unitOf(members)}` : `${word} ${members.length} ${unitOf(members)}s`);

function Numbers({ seen, members, calls }) {
  const { upgrade } = seen;
  const impact = impactOf(members);
  const problems = calls + (upgrade?.issues ?? seen.info.errors).length + members.filter((member) => member.offline || member.probed?.Healthy === false).length;
  const through = members.filter(isThrough).length;
  if (!upgrade || upgrade.completed || upgrade.status === "staged") return html`<${Number} value=${problems} of=${problems === 1 ? "problem" : "problems"} bad=${problems > 0} />`;
  if (upgrade.hosts) return html`<${Number} value=${through} unit="of ${upgrade.nodes.length}" of="hosts done" /><${Left} upgrade=${upgrade} />`;
  if (!impact) return html`<${Number} value=${through} unit="of ${members.length}" of="${unitOf(members)}s ${upgrade.restart ? "restarted" : "upgraded"}" /><${Left} upgrade=${upgrade} />`;
  return html`
    <${Number} value=${impact.failed} unit="of ${impact.probes.toLocaleString()}" of="requests failed" good=${impact.failed === 0} bad=${impact.failed > 0} />
    <${Number} ...${split(span(impact.stall))} of="longest stall" />
    <${Left} upgrade=${upgrade} />`;
}

// Left shows the time left in the rollout or the soak.
function Left({ upgrade }) {
  const soaks = upgrade.outcome === "soaking" || (upgrade["point-of-no-return"]?.next && upgrade["waiting-for"]?.timeout !== true);
  const end = soaks ? upgrade["waiting-for"]?.until : upgrade["expected-end"];
  const now = useClock(end ? 500 : 0);
  if (!end || new Date(end) < now) return null;
  return html`<${Number} ...${split(span(new Date(end) - now))} of=${soaks ? "can still be rolled back" : "left, about"} />`;
}

// split separates a duration into a number and a unit.
function split(text) {
  const [value, ...unit] = text.split(" ");
  return { value, unit: unit.join(" ") };
}

function Number({ value, unit, of, good, bad }) {
  return html`<div class=${bad ? "bad" : ""}><dt>${of}</dt><dd>${good && html`<${Icon} name="check" />`}<b>${value}</b> ${unit}</dd></div>`;
}
