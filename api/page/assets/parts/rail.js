// One member's upgrade steps, and how long each took.
import { way, wordFor } from "../cluster.js";
import { html } from "../html.js";
import { span, useClock } from "../moment.js";
import { attemptOf, lasted, untouched } from "../steps.js";
import { Icon } from "./icon.js";

const ends = { failed: "cross", reverted: "undo", reverting: "undo", skipped: "check", excluded: "down" };

export function Rail({ member, runs, back }) {
  if (untouched(member)) return html`<p class="reason">was not upgraded</p>`;
  const steps = attemptOf(member.steps);
  if (member.ofHosts && member.step === "failed") delete steps[member.steps.at(-2)?.step]; // a tick would say that it has rebooted
  const end = ends[member.step];
  const at = end ? way.length - 1 : way.indexOf(member.step);
  const stops = [...way.slice(0, -1), end ? member.step : back ? "reverted" : "done"];
  return html`<ol class="rail" aria-label="Steps of ${member.name}">
    ${stops.map((step, i) => {
      const place = end ? (i === at ? "end" : step in steps || (i === 0 && steps.claimed) ? "past" : "future") : placeOf(i, at);
      return html`<${Stop} key=${step} step=${step} word=${wordFor(step, member.ofHosts && (member.host ?? {}))} place=${place} icon=${end} since=${runs && member.since} took=${lasted(steps[step])} />`;
    })}
  </ol>`;
}

function placeOf(i, at) {
  if (i === at) return i === way.length - 1 ? "past" : "present";
  return i < at ? "past" : "future";
}

function Stop({ step, word, place, icon, since, took }) {
  const counts = place === "present" && since;
  const now = useClock(counts ? 500 : 0);
  const sign = { past: "check", present: step === "waiting" ? "dot" : "half", end: icon }[place];
  const time = counts ? now - new Date(since) : place === "past" ? took : NaN;
  return html`<li class="${place} ${step}" aria-current=${place === "present" ? "step" : undefined}>
    <i>${sign && html`<${Icon} name=${sign} />`}</i>${word}<small>${isFinite(time) ? span(time) : "\u00a0"}</small>
  </li>`;
}
