// Formats the times, digests and commands in a member's message for display.
import { shortly } from "../cluster.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";

const special = /(`[^`]+`|\d{4}-\d\d-\d\dT[\d:.]+Z|sha256:[0-9a-f]{64})/;

export function Prose({ text }) {
  return text.split(special).map((piece, i) => {
    if (i % 2 === 0) return piece;
    if (piece.startsWith("`")) return html`<code>${piece.slice(1, -1)}</code>`;
    if (piece.startsWith("sha256:")) return html`<code title=${piece}>${shortly(piece)}</code>`;
    return html`<${Moment} at=${piece} />`;
  });
}
