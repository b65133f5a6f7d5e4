// Formats the times, digests and commands in a member's message for display.
import { shortly } from "../cluster.js";
import { html } from "../html.js";
import { Moment, momentText } from "../moment.js";

const special = /(`[^`]+`|\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z| UTC|[+-]\d\d:\d\d)|sha256:[0-9a-f]{64})/;

// A plain message may quote a reason or an alert's labels, so nothing in it is set as a command.
export function Prose({ text, plain }) {
  return text.split(special).map((piece, i) => {
    if (i % 2 === 0) return piece;
    if (piece.startsWith("`")) return plain ? piece : html`<code>${piece.slice(1, -1)}</code>`;
    if (piece.startsWith("sha256:")) return html`<code title=${piece}>${shortly(piece)}</code>`;
    return isNaN(dateOf(piece)) ? piece : html`<${Moment} at=${dateOf(piece)} />`;
  });
}

const dateOf = (piece) => new Date(piece.replace(/ (.*) UTC/, "T$1Z"));

// withShownTimes returns a message with its times as Prose shows them.
export function withShownTimes(text) {
  const isTime = (piece, i) => i % 2 === 1 && /^\d/.test(piece) && !isNaN(dateOf(piece));
  return text.split(special).map((piece, i) => (isTime(piece, i) ? momentText(dateOf(piece)) : piece)).join("");
}
