// The form that sets and removes labels on hosts.
import { html } from "../html.js";
import { wordsOf } from "../options.js";
import { Question } from "../parts/question.js";

function labelsIn(text) {
  const pairs = wordsOf(text).map((word) => word.split("="));
  const bad = pairs.find((pair) => pair.length !== 2);
  if (bad) throw new Error(`${bad.join("=")} is no label: write NAME=VALUE, such as env=staging.`);
  if (new Map(pairs).size < pairs.length) throw new Error("A label is given twice: a host has one value for each.");
  return Object.fromEntries(pairs);
}

export function Label({ desk, close, names, chosen = [] }) {
  const run = async (form) => {
    if (!form.has("host")) throw new Error("Mark at least one host.");
    const change = { hosts: form.getAll("host"), set: labelsIn(form.get("set")), remove: wordsOf(form.get("remove")) };
    await desk.send("POST", "hosts/labels", change);
  };
  const markAll = ({ target }) => target.form.querySelectorAll("[name=host]").forEach((box) => (box.checked = target.checked));
  return html`<${Question} title="Label hosts" confirm="Save the labels" run=${run} close=${close}>
    <p>Schedules, blackouts and alerts select their hosts by labels. A host keeps the labels that you do not name.</p>
    <fieldset class="pairs">
      <label><span><b>Set</b>: such as env=staging rack=2</span><input name="set" autocomplete="off" /></label>
      <label><span><b>Remove</b>: such as rack</span><input name="remove" autocomplete="off" /></label>
      <label class="accept"><input type="checkbox" onChange=${markAll} />Mark all hosts</label>
    </fieldset>
    <fieldset class="names scrolls" aria-label="Hosts">${names.map((name) => html`<label class="accept" key=${name}>
      <input type="checkbox" name="host" value=${name} defaultChecked=${chosen.includes(name)} />${name}</label>`)}</fieldset>
  <//>`;
}
