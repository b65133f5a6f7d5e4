import { html } from "../html.js";

// Icon is a picture beside a word; on its own it needs a label.
export function Icon({ name, label }) {
  const spoken = label ? { role: "img", "aria-label": label } : { "aria-hidden": "true" };
  return html`<svg class="icon" ...${spoken}><use href=${`page/icons.svg#${name}`} /></svg>`;
}
