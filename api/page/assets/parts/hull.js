// The cluster as a ship: a plank for each member, replaced one at a time.
import { directionOf, plankOf } from "../cluster.js";
import { html } from "../html.js";
import { Flag } from "./flag.js";
import { Icon } from "./icon.js";

const length = 1200; // in drawing units; the page scales the drawing
const outline = "M6 12C400 34 800 30 1194 2C1184 46 1130 84 1050 88L110 88C50 84 20 50 6 12Z";
const strakes = "M0 34C400 52 800 48 1200 26M0 56C400 68 800 66 1200 50M0 76C400 80 800 80 1200 74";
const waves = `M0 93q25 -4 50 0${"t50 0".repeat(23)}`;

// Hull draws the members' current or past state. For a past state the leader may be unknown.
export function Hull({ seen, members, past }) {
  const planks = members.map((member) => ({ member, ...plankOf(member, seen) }));
  const progress = seen.upgrade ? seen.upgrade.progress : 100;
  const subject = members[0]?.service ?? "Theseus";
  return html`<figure class="hull" role="img" aria-label=${spoken(planks)}>
    <${Flag} key=${subject} subject=${subject} members=${members} optional=${past || members[0]?.service} />
    <svg viewBox="0 0 ${length} 98" preserveAspectRatio="none" aria-hidden="true">
      <defs>
        <clipPath id="outline"><path d=${outline} /></clipPath>
        <pattern id="hatch" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(-45)"><path class="hatch" d="M0 0H7" /></pattern>
        <linearGradient id="timber" x2="0" y2="1"><stop class="upper" /><stop class="lower" offset="1" /></linearGradient>
      </defs>
      <g clip-path="url(#outline)">
        ${planks.map((plank, i) => html`<${Plank} key=${plank.member.id} ...${plank} at=${i / planks.length} width=${1 / planks.length} />`)}
        <path class="strakes" d=${strakes} />
        ${planks.slice(1).map((_, i) => html`<path class="seam" d=${`M${((i + 1) * length) / planks.length} 0V96`} />`)}
      </g>
      <path class="edge" d=${outline} />
      <path class="sea" d=${waves} />
      <path class="sea done" d=${waves} style=${{ "--done": progress }} />
    </svg>
    ${planks.length <= 7 && html`<${Labels} planks=${planks} upgrade=${seen.upgrade} />`}
  </figure>`;
}

function Plank({ state, share, at, width }) {
  const [x, w] = [at * length, width * length];
  return html`<g class="plank ${state}">
    <rect class="bare" x=${x} width=${w} height="96" /><rect class="old" x=${x} width=${w} height="96" />
    <rect class="new" x=${x} width=${w * share} height="96" />
    ${state === "turn" && html`<rect class="front" x=${x + w * share - 1.5} width="3" height="96" />`}
  </g>`;
}

function Labels({ planks, upgrade }) {
  return html`<div class="labels" style=${{ "--members": planks.length }} aria-hidden="true">
    ${planks.map(({ member, state, icon }) => html`<span class="label ${state}" key=${member.id}>
      <${Icon} name=${icon} /><b>${member.name}</b> <span>${versions(member, state, upgrade)}</span></span>`)}
  </div>`;
}

function versions(member, state, upgrade) {
  if (member.ofHosts) return member.version.split(",")[0]; // its card has the rest
  if (state !== "turn" || upgrade.restart || upgrade["from-version"] === upgrade["to-version"]) return member.version; // a restart or a patch keeps the version
  const [from, to] = [member.from ?? upgrade["from-version"], member.to ?? upgrade["to-version"]];
  return directionOf(upgrade) === "back" ? `${to} → ${from}` : `${from} → ${to}`;
}

const states = { new: "current", old: "to be upgraded", turn: "being upgraded", failed: "needs attention" };

const hostStates = { new: "done", old: "not done", turn: "has the turn", failed: "needs attention" };

// spoken describes the drawing for screen readers.
function spoken(planks) {
  return planks.map(({ member, state }) => `${member.name}: ${member.version}, ${member.role}, ${(member.ofHosts ? hostStates : states)[state]}`).join("; ");
}
