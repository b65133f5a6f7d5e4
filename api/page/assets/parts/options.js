// The fields for a choice of options.
import { html, useState } from "../html.js";
import { options, switches, textOf } from "../options.js";

export function OptionFields({ names, choice = {} }) {
  const valueOf = (name) => (name in switches ? choice[name] : choice.options?.[name]);
  const [staged, setStaged] = useState(Boolean(valueOf("first")));
  const typed = (event) => event.target.name === "first" && setStaged(event.target.value.trim() !== "");
  const fields = (some) => some.map((name) => html`<${Field} key=${name} name=${name} value=${valueOf(name)} />`);
  const rare = names.filter((name) => options[name]?.rare);
  return html`<fieldset class="pairs" onInput=${typed}>${fields(names.filter((name) => !rare.includes(name)))}</fieldset>
    ${names.includes("requireApproval") && !staged && html`<p class="caution">Without first hosts, no update is tried on staging.</p>`}
    <details open=${rare.some(valueOf)}><summary>More options</summary><fieldset class="pairs">${fields(rare)}</fieldset></details>`;
}

function Field({ name, value }) {
  const { label, title, hint, empty, type } = switches[name] ?? options[name];
  if (label) return html`<label class="accept"><input type="checkbox" name=${name} defaultChecked=${Boolean(value)} />${label}</label>`;
  const limits = type === "number" ? { type, min: 0 } : {};
  return html`<label><span><b>${title}</b>${hint && `: ${hint}`}</span>
    <input name=${name} ...${limits} placeholder=${empty} defaultValue=${textOf(value)} autocomplete="off" /></label>`;
}
