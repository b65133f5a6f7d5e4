// The form that adds or changes a patch schedule.
import { confirming, stateOf } from "../confirm.js";
import { html } from "../html.js";
import { zone } from "../moment.js";
import { choiceIn, options, scheduleTitle } from "../options.js";
import { OptionFields } from "../parts/options.js";
import { Pending, Question } from "../parts/question.js";
import { useOnce } from "../read.js";
import { storedWindow, typedWindow } from "../windows.js";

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
    const schedule = { ...choiceIn(form, fields, was), name: name ?? form.get("name").trim(), window: typedWindow(form.get("window")) };
    const taken = isNew && named(await desk.session.client.get("hosts/schedules"), schedule.name);
    if (taken) throw new Error(`This would replace ${scheduleTitle(schedule.name)}: edit that one, or choose another name.`);
    const state = isNew ? stateOf("schedule", schedule.name, "none") : was.confirm;
    const answer = await desk.send("PUT", "hosts/schedule", schedule, confirming(state));
    desk.warn(answer.warnings, answer["relies-on"]);
  };
  return html`<${Question} title=${title} confirm="Save the schedule" run=${run} close=${close}>
    <p>A patch starts each time the window opens.${!isNew && " An open patch of this schedule follows the change."}</p>
    <fieldset>
      ${isNew && html`<label><b>Name</b><input name="name" placeholder="none" autocomplete="off" /></label>`}
      <label><span><b>Window</b>: such as Sun 02:00-05:00; in ${zone} if it names no zone</span>
        <input name="window" required defaultValue=${storedWindow(was.window)} autocomplete="off" /></label>
    </fieldset>
    <${OptionFields} names=${fields} choice=${choice} />
  <//>`;
}
