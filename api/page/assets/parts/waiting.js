// Shows what a run is waiting for, and its deadline, unless its summary is shown.
import { html } from "../html.js";
import { Moment, useClock } from "../moment.js";
import { Icon } from "./icon.js";
import { Prose } from "./prose.js";
import { summaryOf } from "./summary.js";

export const Waiting = ({ run }) => run?.["waiting-for"] && !summaryOf(run) && html`<${Wait} wait=${run["waiting-for"]} />`;

function Wait({ wait }) {
  const healthy = wait.timeout && !wait.why; // it is expected to end long before its timeout
  const counts = wait.until && !healthy;
  const now = useClock(counts ? 500 : 0);
  return html`<section class="waiting" aria-label="Waiting for">
    <${Icon} name="clock" />
    <p>Waiting for <b><${Prose} text=${wait.what} /></b>, since <${Moment} at=${wait.since} />.${wait.then && !healthy && ` ${wait.timeout ? "At the timeout" : "Then"} ${wait.then}.`}</p>
    ${counts && html`<progress max="1" value=${passed(wait, now)} aria-label="time passed" />`}
    ${wait.until && html`<small>${wait.timeout ? "timeout at" : "until"} <${Moment} at=${wait.until} /></small>`}
  </section>`;
}

function passed({ since, until }, now) {
  const [began, ends] = [new Date(since), new Date(until)];
  return Math.min(1, Math.max(0, (now - began) / (ends - began)));
}
