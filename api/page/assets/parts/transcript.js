// An upgrade's transcript, from the typed lines of the route transcript.
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { Icon } from "./icon.js";
import { Prose, withShownTimes } from "./prose.js";

const icons = {
  phase: { finished: "check", failed: "cross", reverting: "undo" },
  step: { draining: "half", leaving: "half", probation: "half", done: "check", failed: "cross", reverting: "undo", reverted: "undo" },
};

function iconOf(line) {
  if (line.kind === "hand-over") return "flag";
  if (line.completed) return "check";
  return icons[line.kind]?.[line[line.kind]] ?? "dot";
}

// forPeople leaves out the internal steps.
export const forPeople = (lines) => lines.map((line) => ({ ...line, text: line.shown })).filter(({ text }) => text);

// textOf returns the text that the reader sees of a line.
export const textOf = (line) => withShownTimes(`${line.at} ${line.text}`);

export const Transcript = ({ lines }) => html`<ol class="transcript">${lines.map((line, i) => html`
  <li key=${i} class=${iconOf(line)}><${Moment} at=${line.at} /><${Icon} name=${iconOf(line)} /><span><${Prose} text=${line.text} /></span></li>`)}</ol>`;
