import { html } from "../html.js";

// Panel is a box with a title and a short note beside it.
export function Panel({ title, aside, children }) {
  return html`<section class="panel"><header><h2>${title}</h2>${aside && html`<small>${aside}</small>`}</header>${children}</section>`;
}
