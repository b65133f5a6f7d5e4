// What happened in an upgrade, a line each.
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { Icon } from "./icon.js";
import { Prose } from "./prose.js";

// The first that fits a line says which icon it has.
const signs = [
  [/^(staged|started) /, "dot"],
  [/fail|refused|not work|died|blocked/, "cross"],
  [/revert|roll(ed|ing)? back/, "undo"],
  [/lead/, "flag"],
  [/: done|finished|completed|passed|every member runs/, "check"],
  [/leaving|draining|probation/, "half"],
];

// Recorded lines keep their text, and are shown in plainer words. The CLI has the same list in live/wording.go.
const reworded = (text) => text
  .replace(/: leaving, back within (\S+)$/, ": restarting (timeout $1)")
  .replace(": its turn, attempt ", ": turn granted, attempt ")
  .replace(": wrote, was read through another member and kept the API", ": canary passed: write, remote read, API compatibility")
  .replace(": wrote, read that back and kept the API", ": canary passed: write, read, API compatibility");

export function Transcript({ lines }) {
  return html`<ol class="transcript">${lines.map((line, i) => html`<${Line} key=${i} line=${line} />`)}</ol>`;
}

function Line({ line }) {
  const cut = line.indexOf(" ");
  const [at, text] = [line.slice(0, cut), line.slice(cut + 1)];
  const sign = signs.find(([words]) => words.test(text))?.[1] ?? "dot";
  return html`<li class=${sign}><${Moment} at=${at} /><${Icon} name=${sign} /><span><${Prose} text=${reworded(text)} /></span></li>`;
}
