// A timeline of all members' turns in an upgrade.
import { wordFor } from "../cluster.js";
import { html } from "../html.js";
import { Moment, span } from "../moment.js";

// How a step is drawn.
const kinds = { claimed: "turn", draining: "turn", leaving: "away", probation: "trial", done: "after" };
const legend = { turn: "preparing, draining", away: "restarting", trial: "probation", after: "runs the new version" };
const hostLegend = { ...legend, away: "installing, restarting, rebooting", after: "done" };

export function Timeline({ past, lines }) {
  const [from, to] = [+new Date(past.started), +new Date(past.ended)];
  const turn = (member) => +new Date(member.steps.find((one) => one.step === "claimed")?.began ?? to);
  return html`<div class="timeline">
    ${past.members.toSorted((a, b) => turn(a) - turn(b)).map((member) => html`<div key=${member.id + member.service}><b>${member.name}${past.passes?.length > 1 && ` ${member.service}`}</b><${Turns} steps=${member.steps} host=${member.host} from=${from} to=${to} idle=${past.hosts ? "had no turn" : "was not upgraded"} /></div>`)}
    <div><span></span><p><${Moment} at=${from} /><${Moment} at=${to} /></p></div>
    <ul class="legend">${Object.entries(past.hosts ? hostLegend : legend).map(([kind, text]) => html`<li key=${kind}><i class=${kind} />${text}</li>`)}<${Soaked} past=${past} lines=${lines} /></ul>
  </div>`;
}

// Soaked shows how long a rollback stayed possible, often a hundred times as long as the rollout.
function Soaked({ past, lines }) {
  const end = past.completed && !past.hosts && lines.findLast((line) => line.completed);
  return end && html`<li>then soaked for ${span(new Date(end.at) - new Date(past.ended))}, and was completed at <${Moment} at=${end.at} /></li>`;
}

function Turns({ steps, host, from, to, idle }) {
  const drawn = steps.filter((one) => one.step in kinds).map((one) => ({ ...one, began: +new Date(one.began), ended: Math.min(+new Date(one.ended ?? to), to) }));
  const share = (time) => `${(100 * time) / (to - from)}%`;
  if (drawn.length === 0) return html`<p><small>${idle}</small></p>`;
  return html`<p>${drawn.map(({ step, began, ended }) => html`
    <i class=${kinds[step]} title="${wordFor(step, host)}: ${span(ended - began)}" style=${{ left: share(began - from), width: share(Math.max(ended - began, 0)) }} />
    ${step === "leaving" && html`<small style=${{ left: share(began - from) }}>${span(ended - began)}</small>`}`)}</p>`;
}
