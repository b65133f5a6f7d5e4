// The impact on each member's clients over time.
import { few } from "../hosts.js";
import { html } from "../html.js";
import { millis, Moment, span } from "../moment.js";

const length = 600; // in drawing units; the page scales the drawing
const slow = 250; // the delay, in milliseconds, that a person notices
const legend = { quick: `answered within ${slow} ms`, slow: "answered later", bad: "a request failed" };

export function Impact({ members }) {
  const probed = members.filter((member) => member.impact);
  const untested = members.filter((member) => !member.impact).map((member) => member.name);
  const series = probed.flatMap((member) => member.impact.series ?? []);
  const times = series.map((moment) => +new Date(moment.at));
  const range = { from: Math.min(...times), to: Math.max(...times) + 1000, most: Math.max(slow, ...series.map((moment) => moment["slowest-ms"])) };
  return html`<table class="impact">
    <thead><tr><th>Member</th><th>Slowest answer</th><th>Out of service</th><th>Failed</th></tr></thead>
    <tbody>${probed.map((member) => html`<tr key=${member.name}>
      <th scope="row">${member.name}</th>
      <td><${Bars} series=${member.impact.series ?? []} range=${range} /></td>
      <td>${outage(millis(member.impact["out-of-service"]))}</td>
      <td class=${member.impact["failed-probes"] ? "bad" : ""}>${member.impact["failed-probes"]}</td>
    </tr>`)}</tbody>
    ${series.length > 0 && html`<tfoot><tr><td></td><td><${Moment} at=${range.from} /><${Moment} at=${range.to} /></td><td></td><td></td></tr></tfoot>`}
  </table>
  ${untested.length > 0 && html`<p class="work">There is no result for ${few(untested)}.</p>`}
  <ul class="legend">${Object.entries(legend).map(([kind, text]) => html`<li key=${kind}><i class=${kind} />${text}</li>`)}</ul>`;
}

const outage = (time) => (time > 0 ? span(time) : "none");

function kindOf(moment) {
  if (moment.failed > 0) return "bad";
  return moment["slowest-ms"] >= slow ? "slow" : "quick";
}

function Bars({ series, range }) {
  const x = (at) => ((at - range.from) / (range.to - range.from)) * length;
  return html`<svg viewBox="0 0 ${length} 30" preserveAspectRatio="none" aria-hidden="true">
    ${series.map((moment, i) => {
      const from = x(+new Date(moment.at));
      const to = i + 1 < series.length ? x(+new Date(series[i + 1].at)) : from + 8;
      const height = 2 + 28 * Math.sqrt(moment["slowest-ms"] / range.most);
      return html`<rect class=${kindOf(moment)} x=${from} y=${30 - height} width=${Math.min(Math.max((to - from) * 0.7, 2), 10)} height=${height} />`;
    })}
  </svg>`;
}
