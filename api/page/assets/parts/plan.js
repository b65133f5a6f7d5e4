// The upgrade plan, and how long a rollback stays possible.
import { html } from "../html.js";
import { millis, span } from "../moment.js";
import { Prose } from "./prose.js";

export function Plan({ plan, upgrade }) {
  const [checking, ...others] = plan.steps;
  const zones = [
    ["Nothing has changed", "", plan.service ? [checking] : [{ what: plan.hops[0].reason }, checking]],
    [upgrade["point-of-no-return"] ? "Can be rolled back until the point of no return" : "Can be rolled back", "undo", others],
    ["Cannot be rolled back any more", "final", finalSteps(plan, upgrade).map((what) => ({ what }))],
  ];
  return html`<div class="plan ${plan.service ? "named" : ""}">
    ${[...(plan.first ?? []), ...(plan.warn ?? [])].map((text) => html`<p key=${text} class="soft"><${Prose} text=${text} /></p>`)}
    ${zones.map(([title, kind, steps]) => html`<section class=${kind} key=${title}><h3>${title}</h3><ul>
      ${steps.map(({ what, takes }) => html`<li key=${what}><${Prose} text=${what} />${takes && html` <small>${span(millis(takes))}</small>`}</li>`)}
    </ul></section>`)}
  </div>`;
}

function finalSteps(plan, upgrade) {
  if (!plan.service) return [`The cluster version moves to ${plan.hops[0].to}`];
  return upgrade["point-of-no-return"]?.when ?? ["The upgrade is completed"];
}
