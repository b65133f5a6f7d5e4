import { html } from "../html.js";
import { Question } from "../parts/question.js";

// Request confirms one request that needs no fields.
export function Request({ desk, close, label, title, text, danger, method = "POST", path, body }) {
  const run = () => desk.send(method, path, body);
  return html`<${Question} title=${title ?? `${label}?`} confirm=${label} danger=${danger} run=${run} close=${close}><p>${text}</p><//>`;
}
