// The patch schedules, with their options in words.
import { Open } from "../desk.js";
import { Request } from "../dialogs/request.js";
import { SetSchedule } from "../dialogs/schedule.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { describeOptions, scheduleTitle, switches } from "../options.js";
import { useRead } from "../read.js";
import { storedWindow } from "../windows.js";
import { Icon } from "./icon.js";
import { Panel } from "./panel.js";
import { Prose } from "./prose.js";
import { Unknown } from "./unknown.js";

export function PatchSchedules({ desk }) {
  const read = useRead(desk.session, "hosts/schedules", 5000, desk.changes);
  return html`<${Panel} title="Schedules" aside=${html`<${Open} desk=${desk} label="Add a schedule" look="small" dialog=${SetSchedule} />`}>
    ${read.data?.length === 0 && html`<p>No patch starts by itself: there is no patch schedule.</p>`}
    <ul class="rows">${read.data?.map((one) => html`<${PatchSchedule} key=${one.name} schedule=${one} desk=${desk} />`)}</ul>
    <${Unknown} what="schedules" read=${read} />
  <//>`;
}

function PatchSchedule({ schedule, desk }) {
  const { name = "", window, by, waits, next, last } = schedule;
  const title = scheduleTitle(name);
  const result = last?.refusal ? html`<${Icon} name="warning" /> refused: <${Prose} text=${last.refusal} />` : "started";
  const facts = [
    ["Installs", schedule.security ? "security updates" : "all updates"],
    ...describeOptions(schedule.options),
    ...Object.entries(switches).filter(([key, { says }]) => says && schedule[key]).map(([, one]) => [one.title, one.says]),
    ["Next", waits ? html`waits, because <${Prose} text=${waits} />` : html`<${Moment} at=${next} />`],
    ...(last ? [["Last", html`<${Moment} at=${last.at} />, ${result}`]] : []),
  ];
  return html`<li>
    <p><b>${name && `${name}: `}${storedWindow(window)}</b> <small>set by ${by}</small></p>
    <${Open} desk=${desk} label="Edit" of=${title} look="small" dialog=${SetSchedule} name=${name} />
    <${Open} desk=${desk} label="Remove" of=${title} look="small" dialog=${Request} title="Remove ${title}?" danger method="DELETE"
      path="hosts/schedule${name && `?name=${name}`}" state=${schedule.confirm}
      text="A patch that it has started continues, and any approvals count for no later run. For a break, set a blackout instead." />
    <dl class="schedule">${facts.map(([term, text]) => html`<dt>${term}</dt><dd>${text}</dd>`)}</dl>
  </li>`;
}
