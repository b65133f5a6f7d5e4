import { confirming } from "../confirm.js";
import { html } from "../html.js";
import { Question } from "../parts/question.js";

// Request confirms one request that needs no fields. state is that of the facts beside its button.
export function Request({ desk, close, label, title, text, danger, method = "POST", path, body, state }) {
  const run = () => desk.send(method, path, body, confirming(state));
  return html`<${Question} title=${title ?? `${label}?`} confirm=${label} danger=${danger} run=${run} close=${close}><p>${text}</p><//>`;
}
