// A confirmation dialog for a change. If the change is refused, the dialog shows the error. Without run it
// only shows its children.
import { html, useEffect, useRef, useState } from "../html.js";
import { Prose } from "./prose.js";

export function Question({ title, confirm, danger, run, close, children }) {
  const dialog = useRef();
  const [state, setState] = useState({ problems: [] });
  useEffect(() => dialog.current.showModal(), []);
  const submit = async (event) => {
    event.preventDefault();
    if (!run) return;
    const form = new FormData(event.target);
    setState({ busy: true, problems: [] });
    try {
      await run(form);
      dialog.current?.close(); // returns the focus to the button that opened it
      close();
    } catch (error) {
      setState({ problems: error.messages ?? [error.message] });
    }
  };
  return html`<dialog ref=${dialog} onClose=${close} aria-labelledby="question"><form onSubmit=${submit}>
    <h2 id="question">${title}</h2>
    ${children}
    ${state.problems.length > 0 && html`<div role="alert"><ul class="problems">${state.problems.map((problem) => html`<li key=${problem}><${Prose} text=${problem} /></li>`)}</ul></div>`}
    <footer><button type="button" onClick=${() => dialog.current.close()}>${run ? "Cancel" : "Close"}</button>
      ${run && html`<button class=${danger ? "danger" : "main"} disabled=${state.busy}>${state.busy ? "One moment…" : confirm}</button>`}</footer>
  </form></dialog>`;
}
