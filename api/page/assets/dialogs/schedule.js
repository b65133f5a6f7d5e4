// The form that adds or changes a patch schedule.
import { html } from "../html.js";
import { zone } from "../moment.js";
import { choiceIn, options, scheduleTitle } from "../options.js";
import { OptionFields } from "../parts/options.js";
import { Pending, Question } from "../parts/question.js";
import { useOnce } from "../read.js";

const fields = [...Object.keys(options).filter((name) => name !== "window"), "security", "no-reboot", "restart-others"];

const named = (schedules, name) => schedules.find((one) => (one.name ?? "") === name);

// SetSchedule edits the schedule with a name, which is "" for the default one. Without a name it adds a schedule for the hosts on.
// accept is a finding to add to the accepted ones.
export function SetSchedule({ desk, close, name, on, accept }) {
  const { data, problem } = useOnce(desk.session, "hosts/schedules");
  const isNew = name === undefined;
  const title = isNew ? "Add a schedule" : `Edit ${scheduleTitle(name)}`;
  const was = isNew ? { options: { on } } : data && named(data, name);
  if (!was) return html`<${Pending} title=${title} problem=${problem ?? (data && "It has been removed.")} close=${close} />`;
  const choice = accept ? { ...was, options: { ...was.options, ignore: [...(was.options?.ignore ?? []), accept] } } : was;
  const run = async (form) => {
    const schedule = { ...choiceIn(form, fields, was), name: name ?? form.get("name").trim(), window: form.get("window").trim() };
    const present = named(await desk.session.client.get("hosts/schedules"), schedule.name);
    if (isNew && present) throw new Error(`This would replace ${scheduleTitle(schedule.name)}: edit that one, or choose another name.`);
    if (present?.since !== was.since) throw new Error("Somebody has changed this schedule meanwhile: cancel, and edit it again.");
    const answer = await desk.send("PUT", "hosts/schedule", schedule);
    desk.warn(answer.warnings, answer["relies-on"]);
  };
  return html`<${Question} title=${title} confirm="Save the schedule" run=${run} close=${close}>
    <p>A patch starts each time the window opens.${!isNew && " An open patch of this schedule follows the change."}</p>
    <fieldset>
      ${isNew && html`<label><b>Name</b><input name="name" placeholder="none" autocomplete="off" /></label>`}
      <label><span><b>Window</b>: such as Sun 02:00-05:00 ${zone}; UTC if it names no zone</span>
        <input name="window" required defaultValue=${was.window} autocomplete="off" /></label>
    </fieldset>
    <${OptionFields} names=${fields} choice=${choice} />
  <//>`;
}
