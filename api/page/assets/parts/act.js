// A button that asks for confirmation before it changes something.
import { html, useState } from "../html.js";
import { Question } from "./question.js";

// run is called with the dialog's form fields, which are the children.
export function Act({ label, title, danger, run, children }) {
  const [asks, ask] = useState(false);
  return html`<button class=${danger ? "danger" : ""} onClick=${() => ask(true)}>${label}</button>
    ${asks && html`<${Question} title=${title} confirm=${label} danger=${danger} run=${run} close=${() => ask(false)}>${children}<//>`}`;
}
