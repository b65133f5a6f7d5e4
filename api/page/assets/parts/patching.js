// Whether the hosts are patched, what comes next, and whether a person is needed, in the words of `theseus status`.
import { html } from "../html.js";
import { Icon } from "./icon.js";
import { Prose } from "./prose.js";

export function Patching({ read: { data, problem } }) {
  if (!data || !(data.current || data.behind || data.unknown || data.calls.length > 0)) return null;
  const needed = data.calls.length > 0;
  return html`<section class="panel patching ${needed ? "needed" : ""}" aria-label="Patching"><dl>
    <dt>Patched</dt><dd><${Prose} text=${data.summary} /> · <a href="#/hosts">Hosts</a></dd>
    <dt>Next</dt><dd><${Prose} text=${data.next} /></dd>
    <dt>Needs you</dt>
    ${problem && html`<dd>unknown: ${problem}</dd>`}
    ${!problem && !needed && html`<dd><${Icon} name="check" /> no</dd>`}
    ${data.calls.map((call) => html`<dd key=${call.key}><${Icon} name="warning" /> <${Prose} text=${call.text} /></dd>`)}
  </dl></section>`;
}
