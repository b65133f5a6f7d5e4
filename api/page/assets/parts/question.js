// A question before something is changed. What refuses it is shown in its place.
import { html, useEffect, useRef, useState } from "../html.js";
import { Prose } from "./prose.js";

export function Question({ title, confirm, danger, run, close, children }) {
  const dialog = useRef();
  const [state, setState] = useState({ problems: [] });
  useEffect(() => dialog.current.showModal(), []);
  const submit = async (event) => {
    event.preventDefault();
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
    ${state.problems.length > 0 && html`<ul class="problems" role="alert">${state.problems.map((problem) => html`<li key=${problem}><${Prose} text=${problem} /></li>`)}</ul>`}
    <footer><button type="button" onClick=${() => dialog.current.close()}>Cancel</button>
      <button class=${danger ? "danger" : "main"} disabled=${state.busy}>${state.busy ? "One moment…" : confirm}</button></footer>
  </form></dialog>`;
}
