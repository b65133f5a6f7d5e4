// The dialogs that withhold a version, and allow it again.
import { confirming } from "../confirm.js";
import { html, useState } from "../html.js";
import { Pending, Question } from "../parts/question.js";
import { useOnce } from "../read.js";
import { nameOf } from "../updates.js";

const path = "hosts/withheld";

export function Withhold({ desk, close, name, version }) {
  const [warning, warn] = useState("");
  const run = async (form) => {
    const answer = await desk.send("POST", path, Object.fromEntries([...form].map(([key, text]) => [key, text.trim()])));
    if (answer.warning) warn(answer.warning);
    else close();
  };
  if (warning) return html`<${Question} title="Withheld, with a warning" close=${close}><p class="caution" role="alert">${warning}</p><//>`;
  return html`<${Question} title="Withhold ${name ?? "an update"}?" confirm="Withhold" stays run=${run} close=${close}>
    <p>Every patch leaves it out, also an open one. A host that has it keeps it until you undo that patch.</p>
    <fieldset>
      <label>Package<input name="package" required defaultValue=${name} autocomplete="off" /></label>
      <label>Version<input name="version" placeholder="all versions" defaultValue=${version} autocomplete="off" /></label>
      <label>Reason, which others see<input name="reason" required autofocus=${Boolean(name)} autocomplete="off" /></label>
    </fieldset>
  <//>`;
}

function allow(sender, { package: name, version, confirm }) {
  const query = new URLSearchParams({ package: name, ...(version && { version }) });
  return sender.send("DELETE", `${path}?${query}`, undefined, confirming(confirm));
}

export function Allow({ desk, close, entry }) {
  return html`<${Question} title="Allow ${nameOf(entry)}?" confirm="Allow" danger run=${() => allow(desk, entry)} close=${close}>
    <p>It is withheld for this reason: ${entry.shown ?? entry.reason}</p>
    <p>Later patches may install it, with the other binaries of its source.</p>
  <//>`;
}

// PartSuspects allows the suspects of a run, except for the bad ones. The binaries of a source can only go together.
export function PartSuspects({ desk, close, run }) {
  const { data, problem } = useOnce(desk.session, path);
  const title = "Which updates are bad?";
  if (!data) return html`<${Pending} title=${title} problem=${problem} close=${close} />`;
  const sourceOf = (entry) => entry.source ?? entry.package;
  const suspects = data.filter((entry) => entry.run === run);
  const allowOthers = async (form) => {
    const bad = form.getAll("bad");
    if (bad.length === 0) throw new Error("Mark at least one update as bad.");
    const warnings = []; // shown at the end, since they take the place of this dialog
    for (const entry of suspects.filter((one) => !bad.includes(sourceOf(one)))) {
      const left = await desk.session.client.get(`${path}?consistent=true`);
      if (!left.some((one) => nameOf(one) === nameOf(entry))) continue; // it went with another binary
      const answer = await allow(desk.session.client, entry).finally(desk.changed);
      warnings.push(...(answer.warnings ?? []));
    }
    desk.warn(warnings);
  };
  return html`<${Question} title=${title} confirm="Allow the others" danger run=${allowOthers} close=${close}>
    <p>The marked updates stay withheld. If a host did not return from its reboot, mark the kernel and the boot loader.</p>
    <fieldset>${[...Map.groupBy(suspects, sourceOf)].map(([source, entries]) => html`<label class="accept" key=${source}>
      <input type="checkbox" name="bad" value=${source} />${entries.map(nameOf).join(", ")}</label>`)}</fieldset>
  <//>`;
}
