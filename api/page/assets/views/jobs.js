import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { Act } from "../parts/act.js";
import { Icon } from "../parts/icon.js";
import { List } from "../parts/list.js";
import { Panel } from "../parts/panel.js";
import { Unknown } from "../parts/unknown.js";
import { useRead } from "../read.js";

const signs = { waiting: "clock", running: "half", done: "check", failed: "cross", canceled: "final" };

const ofService = (job) => Boolean(job.migration?.service);

// Jobs opens the log of the job whose ID is item.
export function Jobs({ seen, session, item }) {
  const jobs = useRead(session, "jobs", 30000, seen.news.jobs);
  const actions = useRead(session, "system/actions", 60000);
  const [open, setOpen] = useState(item ?? null);
  const name = (id) => seen.peers.find((peer) => peer.ConsensusID === id)?.Name ?? "";
  const run = (action) => () => session.client.send("POST", "jobs", { action }).then(jobs.again);
  const may = session.may("operator");
  // The upgrade keeps a service's failed migration until it is run again, and refuses to cancel it.
  const kept = (job) => job.state === "failed" && ofService(job) && job.migration.upgrade === seen.upgrade?.id;
  const columns = [
    ["Job", (job) => html`<button class="quiet" aria-pressed=${open === job.id} onClick=${() => setOpen(open === job.id ? null : job.id)}>${job.action}</button><br /><small>${job.reason || `asked by ${job.by}`}</small>`],
    ["On", (job) => name(job.runner), "wide"],
    ["State", (job) => html`<${Icon} name=${signs[job.state]} />${job.state}${job.total > 0 && ` ${Math.floor((100 * job.done) / job.total)} %`}${job.error && html`<br /><small>${job.error}</small>`}`],
    ["Made", (job) => html`<${Moment} at=${job.made} />`, "wide"],
    ["", (job) => may && html`
      ${["waiting", "running", "failed"].includes(job.state) && !kept(job) && html`<${Act} label="Cancel" title="Cancel ${job.action}?" danger run=${() => session.client.send("DELETE", `jobs/${job.id}`).then(jobs.again)}><p>${ofService(job) && "Its attempt is killed, but a database may go on with its last statement. "}Its changes are not undone.</p><//>`}
      ${["done", "failed", "canceled"].includes(job.state) && html`<${Act} label="Run again" title="Run ${job.action} again?" run=${run(job.action)}><p>${ofService(job) ? "It starts from the beginning, unless its check finds nothing left to do." : "A failed job resumes where it stopped."}</p><//>`}`],
  ];
  return html`<${List} title="Jobs" note="Tasks that run once for the whole cluster. Select one to see its log." read=${jobs} rows=${jobs.data} columns=${columns} empty="No jobs.">
      ${may && html`<${Act} label="Run a job" title="Run a job" run=${(form) => run(form.get("action"))()}><fieldset>
        <label>Job<select name="action">${(actions.data ?? []).map(({ Command }) => html`<option key=${Command}>${Command}</option>`)}</select></label></fieldset><//>`}
    <//>
    ${open && html`<${Log} key=${open} id=${open} session=${session} news=${seen.news.jobs} />`}`;
}

function Log({ id, session, news }) {
  const read = useRead(session, `jobs/${id}`, 30000, news);
  const { data } = read;
  if (!data) return html`<${Unknown} what="lines of this log" read=${read} />`;
  return html`<${Panel} title="Log of ${data.action}"><pre tabindex="0">${data.log.join("\n") || "It is empty."}</pre><//>`;
}
