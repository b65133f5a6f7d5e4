// The drop zone and file picker for a package.
import { html, useRef, useState } from "../html.js";
import { size } from "../moment.js";
import { Prose } from "./prose.js";

export function Drop({ sending, send }) {
  const file = useRef();
  const [over, setOver] = useState(false);
  if (sending?.name) return html`<${Sending} ...${sending} />`;
  const take = (files) => files.length > 0 && send(files[0]);
  const drop = (event) => {
    event.preventDefault();
    setOver(false);
    take(event.dataTransfer.files);
  };
  const hover = (on) => (event) => {
    event.preventDefault();
    setOver(on);
  };
  return html`<section class="drop ${over ? "over" : ""}" aria-label="Upload" onDrop=${drop} onDragOver=${hover(true)} onDragLeave=${hover(false)}>
    <h2>Drop a package here</h2>
    <p>Every member stores and verifies its own copy. Nothing is restarted.</p>
    <input type="file" ref=${file} hidden accept=".zip,.gz,.tgz" onChange=${() => take(file.current.files)} />
    <button class="main" onClick=${() => file.current.click()}>Choose a file…</button>
    ${sending?.problems && html`<div role="alert"><ul class="problems">${sending.problems.map((problem) => html`<li key=${problem}><${Prose} text=${problem} /></li>`)}</ul></div>`}
  </section>`;
}

function Sending({ name, total, sent }) {
  const text = sent < total ? `${size(sent)} of ${size(total)}` : "sent; every member verifies its own copy";
  return html`<section class="drop" aria-label="Upload"><h2>Uploading ${name}</h2>
    <progress max=${total} value=${sent} aria-label="uploaded" /><p role="status">${text}</p></section>`;
}
