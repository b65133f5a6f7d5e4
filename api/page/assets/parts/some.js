import { html, useState } from "../html.js";

// Some lists the first items, with a button for the others.
export function Some({ items, most, look }) {
  const [all, showAll] = useState(false);
  const folds = items.length > most + 1;
  const label = all ? "Show fewer" : `Show ${items.length - most} more`;
  return html`<ul class=${look}>${folds && !all ? items.slice(0, most) : items}</ul>
    ${folds && html`<button class="small" aria-expanded=${all} onClick=${() => showAll(!all)}>${label}</button>`}`;
}
