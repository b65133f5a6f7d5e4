// The cluster's state as one sentence and three numbers in fixed positions, with the summary of its run.
import { quorumOf } from "../cluster.js";
import { few, nounOf } from "../hosts.js";
import { html } from "../html.js";
import { impactOf } from "../impact.js";
import { span, useClock } from "../moment.js";
import { namesOf } from "../services.js";
import { Icon } from "./icon.js";
import { openMigration } from "./migrations.js";
import { Prose } from "./prose.js";
import { Summary, summaryOf } from "./summary.js";

// With called, a call below the headline has the next step.
export function Headline({ seen, members, session, calls = 0, called }) {
  const { upgrade } = seen;
  const over = upgrade?.completed && upgrade.status === "finished";
  const rests = !upgrade || (over && !upgrade["needs-operator"]);
  const summary = !rests && summaryOf(upgrade);
  const { title, more } = summary ? { title: summary.headline } : rests ? atRest(members, seen.info) : atWork(upgrade, members);
  const rest = { ...summary };
  if (called) delete rest.next;
  return html`<header class="headline">
    <div><h1 aria-live="polite">${title}</h1>${!summary && html`<p><${Prose} text=${more ?? ""} /></p>`}</div>
    <dl><${Numbers} seen=${seen} members=${members} calls=${calls} /></dl>
  </header>
  <${Summary} summary=${rest} session=${session} />`;
}

const hostWork = { patch: "Patching the hosts", reboot: "Rebooting the hosts", undo: "Undoing a patch" };

function atWork(upgrade, members) {
  const { of, from, to } = namesOf(upgrade);
  const doing = upgrade["rollback-step"] ?? upgrade["working-state"];
  if (upgrade.status === "staged" && upgrade.hosts) return { title: "An offline patch of the hosts is staged", more: "Nothing has changed yet." };
  if (upgrade.status === "staged") return { title: `${of}${to} is staged on ${all(members)}`, more: "Every member has verified its own copy. Nothing has changed yet." };
  if (upgrade.paused) return { title: `Paused by ${upgrade.paused.by}`, more: doing };
  if (upgrade.restart) return { title: `Restarting ${upgrade.service}`, more: doing };
  if (upgrade.hosts) return { title: hostWork[nounOf(upgrade.hosts)], more: doing };
  if (upgrade["roll-back"]) return { title: `Rolling back to ${of}${from}`, more: doing ?? "The current step ends first." };
  if (openMigration(upgrade) && !doing) return { title: `Migrating the data of ${of}${to}`, more: upgrade.migration.what };
  return { title: doing ? `Upgrading ${of}${from} → ${to}` : `Checking ${of}${to} on ${all(members)}`, more: doing };
}

const isThrough = (member) => ["done", "skipped"].includes(member.step);

function atRest(members, info) {
  const silent = members.filter((member) => member.offline).map((member) => member.name);
  const versions = [...new Set(members.map((member) => member.version))];
  const { voters, up, needed } = quorumOf(members);
  const left = up - needed;
  const safety = left < 0 ? "no quorum: nothing can be written" : left === 0 ? `writing needs every member${up < voters ? " that is up" : ""}` : `the cluster works with ${left === 1 ? "one member" : `${left} members`} down`;
  const more = `Quorum is ${needed} of ${voters}: ${safety}.`;
  if (silent.length) return { title: `${silent.join(", ")} ${silent.length > 1 ? "do" : "does"} not answer`, more };
  if (info.needs_operator?.length > 0) return { title: "A service needs you", more };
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
  if (!impact && upgrade["roll-back"]) {
    const back = members.filter((member) => member.step === "reverted").length;
    return html`<${Number} value=${back} unit="of ${members.length}" of="${unitOf(members)}s on the old version" />`;
  }
  if (!impact) return html`<${Number} value=${through} unit="of ${members.length}" of="${unitOf(members)}s ${upgrade.restart ? "restarted" : "upgraded"}" /><${Left} upgrade=${upgrade} />`;
  const counts = impact.untested.length > 0 ? `requests failed, not counting ${few(impact.untested)}` : "requests failed";
  return html`
    <${Number} value=${impact.failed} unit="of ${impact.probes.toLocaleString()}" of=${counts}
      good=${impact.failed === 0 && impact.untested.length === 0} bad=${impact.failed > 0} />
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
