// The last runs. Each patch among them can be undone by itself.
import { Open } from "../desk.js";
import { HostRun } from "../dialogs/host_run.js";
import { shortID } from "../hosts.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { useRead } from "../read.js";
import { stateWord } from "../services.js";
import { Panel } from "./panel.js";
import { Prose } from "./prose.js";
import { Some } from "./some.js";
import { Unknown } from "./unknown.js";

export const UndoRun = ({ id, look, desk }) =>
  html`<${Open} desk=${desk} label="Undo this patch" of=${shortID(id)} look=${look} dialog=${HostRun} noun="undo" run=${id} />`;

// markOf follows the outcome of a patch.
export const markOf = (takenBack) => (takenBack ? `, ${takenBack.mark}` : "");

export function PastRuns({ desk, news }) {
  const read = useRead(desk.session, "runs", 15000, news);
  const rows = (read.data ?? []).filter((run) => !run.Open).map((run) => html`<li key=${run.ID}>
    <div><p><b>${run.Title}: ${stateWord(run.State)}${markOf(run.TakenBack)}</b> <small><${Moment} at=${run.Ended} />, by ${run.OrderedBy}</small></p>
      <p class="work"><code>${shortID(run.ID)}</code> · <${Prose} text=${run.Detail ?? ""} /></p></div>
    ${run.Kind === "patch" && !run.TakenBack?.whole && html`<${UndoRun} id=${run.ID} look="small" desk=${desk} />`}
  </li>`);
  if (rows.length === 0 && !read.problem) return null;
  return html`<${Panel} title="Last runs" aside=${html`<a href="#/history">What they changed</a>`}>
    <${Some} items=${rows} most=${3} look="rows" /><${Unknown} what="runs" read=${read} />
  <//>`;
}
