import { html } from "../html.js";
import { Prose } from "./prose.js";

// Unknown says why a read has failed, so that nobody takes an empty or old list for the present one.
export function Unknown({ what, read: { data, problem } }) {
  const state = data ? "may be out of date" : "are unknown";
  return problem && html`<p class="problems" role="alert">The ${what} ${state}: <${Prose} text=${problem} /></p>`;
}
