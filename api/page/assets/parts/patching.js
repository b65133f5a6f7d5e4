// Whether the hosts are patched, what comes next, and whether a person is needed, in the words of `theseus status`.
import { counted } from "../hosts.js";
import { html } from "../html.js";
import { Prose } from "./prose.js";

export function Patching({ read: { data, problem } }) {
  const needed = data.calls.length > 0 ? counted(data.calls.length, "call") : "no";
  return html`<section class="panel patching" aria-label="Patching"><dl>
    <dt>Patched</dt><dd><${Prose} text=${data.summary} /> · <a href="#/hosts">Hosts</a></dd>
    <dt>Next</dt><dd><${Prose} text=${data.next} /></dd>
    <dt>Needs you</dt><dd>${problem ? `unknown: ${problem}` : needed}</dd>
  </dl></section>`;
}
