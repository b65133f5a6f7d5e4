// A confirmation dialog for a change. If the change is refused, the dialog shows the error. Without run it
// only shows its children. With stays it remains open after run, for a next step. other is a further button, with label and run.
// A request that was sent cannot be called back, so the dialog cannot be left meanwhile, unless run onlyReads.
import { html, useEffect, useRef, useState } from "../html.js";
import { withFieldNames } from "../options.js";
import { Prose } from "./prose.js";

export function Question({ title, confirm, danger, run, stays, onlyReads, other, close, children }) {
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
      if (stays) return setState({ problems: [] });
      setState({ problems: [] });
      dialog.current?.close(); // returns the focus to the button that opened it
      close();
    } catch (error) {
      setState({ problems: error.messages ?? [error.message] });
    }
  };
  const writing = Boolean(state.busy) && !onlyReads;
  const closed = () => (writing ? dialog.current?.showModal() : close()); // a browser lets a second Escape close it
  return html`<dialog ref=${dialog} onCancel=${(event) => writing && event.preventDefault()} onClose=${closed} aria-labelledby="question"><form onSubmit=${submit}>
    <h2 id="question">${title}</h2>
    ${children}
    ${state.problems.length > 0 && html`<div role="alert"><ul class="problems">${state.problems.map((problem) => html`<li key=${problem}><${Prose} text=${withFieldNames(problem)} /></li>`)}</ul></div>`}
    <footer>${other && html`<button type="button" disabled=${writing} onClick=${other.run}>${other.label}</button>`}
      <button type="button" disabled=${writing} onClick=${() => dialog.current.close()}>${run ? "Cancel" : "Close"}</button>
      ${run && html`<button class=${danger ? "danger" : "main"} disabled=${state.busy}>${state.busy ? "One moment…" : confirm}</button>`}</footer>
  </form></dialog>`;
}

// Pending stands in for a dialog whose facts are on their way, or could not be read.
export const Pending = ({ title, problem, close }) => html`<${Question} title=${title} close=${close}>
  ${problem ? html`<p class="problems" role="alert"><${Prose} text=${withFieldNames(problem)} /></p>` : html`<p role="status">Asking the cluster…</p>`}
<//>`;
