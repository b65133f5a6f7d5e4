// The staged package: its signer and its notes for operators.
import { shortly } from "../cluster.js";
import { html } from "../html.js";
import { Moment, size } from "../moment.js";
import { namesOf, ofService } from "../services.js";
import { Icon } from "./icon.js";
import { Panel } from "./panel.js";

export function Package({ upgrade, made, problem }) {
  if (!made) return problem ? html`<p class="note">${problem}</p>` : null;
  return html`<${Panel} title="Package ${namesOf(upgrade).of}${made.version}" aside=${html`<${Staged} upgrade=${upgrade} />`}><div class="package">
    <dl>
      <dt>Signed by</dt><dd><${Signer} made=${made} /></dd>
      <dt>Platforms</dt><dd>${made.platforms.join(", ") || "any"}</dd>
      <dt>Archive</dt><dd>${size(made.size)}, <code title=${made.digest}>${shortly(made.digest)}</code></dd>
      ${ofService(upgrade) ? html`<dt>Services</dt><dd>${upgrade.passes.map(({ service, to }) => `${service} ${to}`).join(", ")}</dd>`
        : html`<dt>Migrations</dt><dd>${made.migrations.length ? made.migrations.map(({ name, phase, undo }) => `${name} (${phase}${undo ? ", can be undone" : ""})`).join(", ") : "none"}</dd>`}
    </dl>
    ${made.notes && html`<section aria-label="Notes for operators"><h3>Notes for operators</h3><p tabindex="0">${made.notes.trim()}</p></section>`}
  </div><//>`;
}

// Signer shows the signer, as verified by the member that serves the page.
function Signer({ made }) {
  if (!made.signer) return html`<${Icon} name="warning" />nobody`;
  const names = made.keys.map((key) => key.name).join(", ");
  return html`<${Icon} name=${made.trusted ? "check" : "warning"} />key ${made.signer}, ${made.trusted ? `trusted as ${names}` : "not trusted"}`;
}

function Staged({ upgrade }) {
  return upgrade.staged && html`staged by ${upgrade["staged-by"]} at <${Moment} at=${upgrade.staged} />`;
}
