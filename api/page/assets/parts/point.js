// The point of no return of an upgrade of services, its backups, and its passes.
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { Icon } from "./icon.js";

// Point takes the tracking profile, or an upgrade of the history.
export function Point({ upgrade }) {
  const point = upgrade["point-of-no-return"];
  const backups = upgrade["service-backups"] ?? [];
  if (!point && backups.length === 0) return null;
  return html`<section class="point ${point?.passed ? "passed" : point ? "ahead" : ""}" aria-label=${point ? "Point of no return" : "Backups"}>
    <${Icon} name=${point?.passed ? "final" : point ? "warning" : "info"} />
    <div>
      ${point?.passed && html`<p><b>The point of no return was passed at <${Moment} at=${point.passed} /></b>: ${point.when.join("; ")}. Nothing is reverted any more.</p>`}
      ${point && !point.passed && html`<p><b>${point.next ? "The next host passes the point of no return" : "This upgrade has a point of no return"}</b>: ${point.when.join("; ")}.</p>`}
      ${backups.map(({ service, path, member }) => html`<p key=${service}>The backup of ${service} is <code>${path}</code> on ${member}.</p>`)}
      ${point?.passed && backups.length === 0 && html`<p>No backup was made for this upgrade.</p>`}
    </div>
  </section>`;
}

// Passes shows each service's progress, if the package has several.
export function Passes({ upgrade }) {
  if (!(upgrade.passes?.length > 1)) return null;
  return html`<ol class="passes" aria-label="Services of the package, in order">
    ${upgrade.passes.map((pass) => html`<li key=${pass.service} aria-current=${pass.current ? "step" : undefined}>
      <b>${pass.service}</b> ${pass.from} → ${pass.to}, ${pass.finished} of ${pass.hosts} done</li>`)}
  </ol>`;
}
