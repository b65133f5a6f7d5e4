// A button that asks for confirmation before it changes something.
import { html, useState } from "../html.js";
import { Question } from "./question.js";

// run is called with the dialog's form fields, which are the children. The dialog keeps the words and the request that it had
// when it was opened, also while the view reads newer ones.
export function Act({ label, ...question }) {
  const [asked, ask] = useState(null);
  return html`<button class=${question.danger ? "danger" : ""} onClick=${() => ask(question)}>${label}</button>
    ${asked && html`<${Question} ...${asked} confirm=${label} close=${() => ask(null)} />`}`;
}
