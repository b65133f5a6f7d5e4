// A member's card: its version and its progress in the upgrade.
import { directionOf, hasTurn, plankOf, shortly } from "../cluster.js";
import { html } from "../html.js";
import { Moment, span } from "../moment.js";
import { healthOf } from "../services.js";
import { attemptOf, lasted } from "../steps.js";
import { Icon } from "./icon.js";
import { Absence } from "./maintenance.js";
import { Prose } from "./prose.js";
import { Rail } from "./rail.js";
import { summaryOf } from "./summary.js";
import { WorkNotes } from "./work.js";

const roles = { leader: "flag", follower: "ring", observer: "eye", host: "ring" };

export function Member({ member, services, seen, session }) {
  const led = member.service ? [] : (services ?? []).filter((one) => one.Members.some((host) => host.Leader && host.Name === member.name));
  const { state } = plankOf(member, seen);
  const reason = !summaryOf(seen.upgrade) && reasonOf(member, seen.upgrade);
  const running = seen.upgrade && !["staged", undefined].includes(seen.upgrade.status) && member.step;
  return html`<article class="member ${state}" aria-label=${member.name}>
    <header><h3>${member.name}</h3><span class="role ${member.role}"><${Icon} name=${roles[member.role]} />${describeRole(member, services)}</span></header>
    ${led.length > 0 && html`<p><${Icon} name="flag" /> leads <b>${led.map((one) => one.Name).join(", ")}</b></p>`}
    <${member.ofHosts ? Work : Version} member=${member} seen=${seen} />
    ${running && html`<${Rail} member=${member} runs=${seen.upgrade.status === "working"} back=${directionOf(seen.upgrade) === "back"} />`}
    ${reason && html`<p class="reason"><${Prose} text=${reason} /></p>`}
    ${member.trouble && html`<p class="reason"><${Prose} text=${member.trouble} /></p>`}
    ${member.offline && !hasTurn(member) && html`<${Absence} name=${member.name} session=${session} />`}
    ${member.probed?.Issues?.map((issue) => html`<p key=${issue} class="reason">drift: <${Prose} text=${issue} /></p>`)}
    <${member.service ? HostFacts : Facts} member=${member} restart=${lasted(attemptOf(member.steps).leaving)} />
  </article>`;
}

// reasonOf prefers the summary's cause, which quotes no log.
const reasonOf = (member, run) => run?.summary?.evidence?.find(({ host }) => host === member.name)?.cause ?? member.reason;

function Version({ member, seen }) {
  const target = member.service ? hostTarget(member, seen.upgrade) : targetOf(seen.upgrade);
  return html`<p class="version"><b>${member.version}</b>
    ${target && target !== member.version && html`<span>→ ${target}</span>`}
    <code title=${member.image}>${shortly(member.image)}</code></p>`;
}

const Work = ({ member, seen }) => html`<div><p class="version of-host"><b>${member.version}</b></p>
  ${member.host && html`<${WorkNotes} work=${member.host} summary=${summaryOf(seen.upgrade)} />`}</div>`;

// targetOf returns the version that members are moving to, or "" if there is none.
function targetOf(upgrade) {
  if (!upgrade || upgrade.completed || upgrade.outcome === "rolled-back") return "";
  return upgrade[directionOf(upgrade) === "back" ? "from-version" : "to-version"];
}

// hostTarget is targetOf for a host of a service. It uses the step, because a patch keeps the version.
function hostTarget(host, upgrade) {
  if (upgrade.restart || !targetOf(upgrade) || host.step === "probation") return "";
  if (directionOf(upgrade) === "back") return host.step === "reverted" ? "" : host.from;
  return ["done", "skipped"].includes(host.step) ? "" : host.to;
}

function HostFacts({ member, restart }) {
  const { probed } = member;
  return html`<ul class="facts">
    ${probed && html`<li class=${probed.Healthy ? "good" : "bad"}><${Icon} name=${probed.Healthy ? "check" : "cross"} />${healthOf(probed)}</li>`}
    ${isFinite(restart) && html`<li>restarted in <b>${span(restart)}</b></li>`}
    ${member.attempt > 1 && html`<li>attempt <b>${member.attempt}</b></li>`}
  </ul>`;
}

function Facts({ member, restart }) {
  return html`<ul class="facts">
    <li class=${member.offline ? "bad" : "good"}><${Icon} name=${member.offline ? "cross" : "check"} />${health(member)}</li>
    ${!member.offline && html`<li>${member.role === "leader" ? html`log index <b>${member.applied.toLocaleString()}</b>` : html`behind <b>${entries(member.behind)}</b>`}</li>`}
    ${member.up && html`<li>up since <b><${Moment} at=${member.up} /></b></li>`}
    ${isFinite(restart) && !member.ofHosts && html`<li>restarted in <b>${span(restart)}</b></li>`}
    ${member.attempt > 1 && html`<li>attempt <b>${member.attempt}</b></li>`}
  </ul>`;
}

function health(member) {
  if (!member.offline) return "answers";
  if (member.host?.stage === "rebooting" && hasTurn(member)) return "reboots";
  return hasTurn(member) && !member.ofHosts ? "restarts" : "does not answer";
}

const entries = (count) => (count === 1 ? "1 entry" : `${count.toLocaleString()} entries`);

// Beside services, a bare "leader" or "follower" could be that of any of them.
function describeRole({ service, role, ofHosts }, services) {
  if (service) return role === "leader" ? `${service} leader` : service;
  return ofHosts || services?.length > 0 ? `Theseus ${role}` : role;
}
