// The backup schedule, its results, and the form that sets it.
import { confirming, stateOf } from "../confirm.js";
import { html, useState } from "../html.js";
import { Moment, size, zone } from "../moment.js";
import { useRead } from "../read.js";
import { storedWindow, typedWindow } from "../windows.js";
import { Act } from "./act.js";
import { Icon } from "./icon.js";
import { Panel } from "./panel.js";
import { Prose } from "./prose.js";

const path = "backups/schedule";

// newest is the latest backup of any kind, shown while there is no scheduled one.
export function Schedule({ session, newest }) {
  const { data, status, problem, again } = useRead(session, path, 5000);
  const schedule = status === 404 ? null : data;
  const shown = confirming(schedule ? schedule.confirm : stateOf("backup-schedule", "", "none"));
  const set = (form) => {
    const [kind, when] = [form.get("kind"), form.get("when").trim()];
    const body = { [kind]: kind === "at" ? typedWindow(when) : when, keep: Number(form.get("keep")) };
    return session.client.send("PUT", path, body, shown).then(again);
  };
  if (schedule === undefined && !problem) return null;
  const last = schedule?.last ?? newest;
  return html`<${Panel} title="Schedule">
    ${problem && status !== 404 && html`<p class="problems" role="alert"><${Prose} text=${problem} /></p>`}
    ${schedule !== undefined && html`<dl class="schedule">
      <dt>When</dt><dd>${!schedule ? "No schedule is set." : schedule.every ? `every ${schedule.every}` : `at ${storedWindow(schedule.at)}`}</dd>
      ${schedule && html`<dt>Keeps</dt><dd>the last ${schedule.keep}</dd><dt>Next</dt><dd><${Moment} at=${schedule.next} /></dd>`}
      <dt>Last good backup</dt><dd>${last ? html`<${Moment} at=${last.made} />, ${size(last.size)}${!schedule?.last && ", not scheduled"}` : "none"}</dd>
      ${schedule?.failure && html`<dt>Failing</dt><dd><${Icon} name="warning" /> since <${Moment} at=${schedule.failure.since} />, last on ${schedule.failure.member}: <${Prose} text=${schedule.failure.error} /></dd>`}
    </dl>
    ${session.may("admin") && html`<div class="buttons">
      <${Act} label="Set the schedule" title="Schedule backups" run=${set}><${Fields} schedule=${schedule} /><//>
      ${schedule && html`<${Act} label="Remove the schedule" title="Stop scheduled backups?" danger run=${() => session.client.send("DELETE", path, undefined, shown).then(again)}><p>The backups that it made stay.</p><//>`}
    </div>`}`}
  <//>`;
}

const kinds = {
  every: { title: "at an interval", label: "Interval, such as 6h or 1d", example: "1d" },
  at: { title: "at a time of day", label: `Time, such as Mon-Fri 02:30; in ${zone} if it names no zone`, example: "02:30" },
};

function Fields({ schedule }) {
  const was = schedule && { ...schedule, at: storedWindow(schedule.at) };
  const [kind, setKind] = useState(was?.at ? "at" : "every");
  return html`<fieldset>
    <label>Back up<select name="kind" onChange=${(event) => setKind(event.target.value)}>${Object.entries(kinds).map(([name, { title }]) => html`<option key=${name} value=${name} selected=${name === kind}>${title}</option>`)}</select></label>
    <label key=${kind}>${kinds[kind].label}<input name="when" required autocomplete="off" defaultValue=${was?.[kind] ?? kinds[kind].example} /></label>
    <label>Backups to keep; older scheduled ones are deleted<input name="keep" type="number" min="1" required defaultValue=${was?.keep ?? 7} /></label>
  </fieldset>`;
}
