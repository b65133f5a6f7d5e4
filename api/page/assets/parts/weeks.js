// The next windows and the blackouts, in the order of time.
import { Open } from "../desk.js";
import { blackoutPath, SetBlackout } from "../dialogs/blackout.js";
import { Request } from "../dialogs/request.js";
import { counted } from "../hosts.js";
import { html, useState } from "../html.js";
import { Period, zone } from "../moment.js";
import { Icon } from "./icon.js";
import { Panel } from "./panel.js";
import { Unknown } from "./unknown.js";

const windowLimit = 7; // a blackout is never folded away

export function Weeks({ windows = [], blackouts, desk }) {
  const [all, showAll] = useState(false);
  const inOrder = (some) => some.toSorted((a, b) => new Date(a.from) - new Date(b.from));
  const shown = inOrder(windows).slice(0, all ? undefined : windowLimit);
  const rows = inOrder([...(blackouts.data?.filter(({ state }) => state !== "ended") ?? []), ...shown]);
  return html`<${Panel} title="The next weeks" aside="times in ${zone}">
    ${rows.length === 0 && blackouts.data && html`<p class="work">No window opens in the next six weeks, and no blackout is set.</p>`}
    <ul class="rows">${rows.map((row) => (shown.includes(row)
      ? html`<${Opening} key="${row.schedule} ${row.from}" ...${row} />`
      : html`<${Blackout} key=${row.name} blackout=${row} desk=${desk} />`))}</ul>
    ${shown.length < windows.length && html`<button class="small" onClick=${() => showAll(true)}>Show later windows</button>`}
    <${Unknown} what="blackouts" read=${blackouts} />
  <//>`;
}

const Opening = ({ schedule, from, until, blackouts }) => html`<li><${Icon} name="clock" />
  <p><${Period} from=${from} until=${until} /> <small>window${schedule && ` of ${schedule}`}</small></p>
  ${blackouts && html`<mark>meets the blackout ${blackouts.join(", ")}</mark>`}
</li>`;

const scopeOf = ({ on, hosts }) => (on ? `${on} (${counted(hosts?.length ?? 0, "host")})` : "all hosts");

function Blackout({ blackout, desk }) {
  const { name, from, until, reason, by, state } = blackout;
  const title = `the blackout ${name}`;
  return html`<li class="blackout"><${Icon} name="pause" />
    <div><p><${Period} from=${from} until=${until} /> <b>blackout ${name}</b>${state === "active" && html` <mark>now</mark>`}</p>
      <p class="work">on ${scopeOf(blackout)}, by ${by}${reason && `: ${reason}`}</p></div>
    <${Open} desk=${desk} label="Edit" of=${title} look="small" dialog=${SetBlackout} was=${blackout} />
    <${Open} desk=${desk} label="Remove" of=${title} look="small" dialog=${Request} title="Remove ${title}?" danger
      method="DELETE" path=${blackoutPath(name)} state=${blackout.confirm}
      text="A run that waits for it goes on, at once if its window is open." />
  </li>`;
}
