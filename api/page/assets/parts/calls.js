// The reasons why patching needs a person, each with its buttons.
import { buttonsOf } from "../calls.js";
import { Open } from "../desk.js";
import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { Icon } from "./icon.js";
import { Prose } from "./prose.js";
import { Some } from "./some.js";

export function Calls({ calls, states, peers, desk }) {
  const rows = calls.map((call) => html`<${Call} key=${call.key} call=${call} buttons=${buttonsOf(call, peers, states)}
    desk=${desk} />`);
  return rows.length > 0 && html`<section class="panel needs" aria-label="Needs you"><${Some} items=${rows} most=${6} /></section>`;
}

function Call({ call, buttons, desk }) {
  const needsShell = Boolean(call.on) || buttons.length === 0;
  return html`<li data-cause=${call.wait?.cause}><${Icon} name="warning" />
    <div>
      <p><${Prose} plain text=${call.summary ?? call.cause} />
        ${call.wait?.since && html` <small>since <${Moment} at=${call.wait.since} /></small>`}</p>
      <details open=${needsShell}><summary>${call.on ? `On ${call.on}` : "In a shell"}</summary>
        <p><code>${call.command}</code></p>
        ${call.wait?.choices?.map(({ when, command }) => html`<p key=${command}><small>${when}:</small> <code>${command}</code></p>`)}
      </details>
    </div>
    <div class="buttons">
      ${needsShell && html`<${Copy} key=${call.command} text=${call.command} />`}
      ${buttons.map((button) => (button.link
        ? html`<a href=${button.link}>${button.label}</a>`
        : html`<${Open} desk=${desk} ...${button} />`))}
    </div>
  </li>`;
}

function Copy({ text }) {
  const [label, setLabel] = useState("Copy the command");
  const copy = async () => navigator.clipboard.writeText(text);
  const click = () => copy().then(() => setLabel("Copied"), () => setLabel("The browser refuses to copy"));
  return html`<button aria-live="polite" onClick=${click}>${label}</button>`;
}
