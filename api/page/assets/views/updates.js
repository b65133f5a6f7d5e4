// The day's work on an estate: the calls, the way of the updates, the open runs, and the next weeks.
import { callOf } from "../calls.js";
import { Open } from "../desk.js";
import { SetBlackout } from "../dialogs/blackout.js";
import { HostRun } from "../dialogs/host_run.js";
import { counted, few } from "../hosts.js";
import { html } from "../html.js";
import { Alerts } from "../parts/alerts.js";
import { Calls } from "../parts/calls.js";
import { Icon } from "../parts/icon.js";
import { PastRuns } from "../parts/past_runs.js";
import { PatchSchedules } from "../parts/patch_schedules.js";
import { Prose } from "../parts/prose.js";
import { Remedy } from "../parts/remedy.js";
import { Run, useOpenRuns } from "../parts/run.js";
import { Unknown } from "../parts/unknown.js";
import { Way } from "../parts/way.js";
import { Weeks } from "../parts/weeks.js";
import { useRead } from "../read.js";

export function Updates({ seen, session, status, desk }) {
  const { summary, next, calls, windows } = status.data;
  const runs = useOpenRuns(session, desk.changes);
  const blackouts = useRead(session, "blackouts", 10000, desk.changes);
  const alerts = useRead(session, "alerts", 10000, `${desk.changes} ${calls.length}`);
  const alerted = calls.some((call) => call.wait?.cause.startsWith("alert"));
  const news = [desk.changes, summary, calls.length, runs.data?.map((run) => [run.ID, run.State, run.Done])].join();
  return html`<div class="estate">
    <header class="headline">
      <div><h1 aria-live="polite">${titleOf(status, seen.info, runs)}</h1><p><${Prose} text=${summary} /></p>
        ${runs.data?.length === 0 && html`<p><b>Next:</b> <${Prose} text=${next} /></p>`}</div>
      <div class="buttons">
        <${Open} desk=${desk} label="Set a blackout" dialog=${SetBlackout} />
        <${Open} desk=${desk} label="Patch the hosts" dialog=${HostRun} noun="patch" />
      </div>
    </header>
    <${Unknown} what="calls" read=${status} />
    <${Calls} calls=${calls} states=${status.data.confirm} peers=${seen.peers} desk=${desk} />
    <${Notices} seen=${seen} session=${session} alerts=${alerted ? [] : (alerts.data ?? [])} />
    <${Way} desk=${desk} news=${news} />
    <${Unknown} what="open runs" read=${runs} />
    ${runs.data?.map((run) => html`<${Run} key=${run.ID} run=${run} seen=${seen} desk=${desk} call=${callOf(calls, run.ID)} brief />`)}
    <div class="panels">
      <div><${Weeks} windows=${windows} blackouts=${blackouts} desk=${desk} /><${PastRuns} desk=${desk} news=${news} /></div>
      <div><${Alerts} read=${alerts} desk=${desk} /><${PatchSchedules} desk=${desk} /></div>
    </div>
  </div>`;
}

// titleOf names all that needs a person, since this is the first line that an operator reads.
function titleOf({ data: { calls }, problem }, info, runs) {
  if (problem) return "The state of patching is unknown";
  const services = info.needs_operator?.length > 0;
  const waiting = (runs.data ?? []).filter((run) => run.NeedsOperator && !callOf(calls, run.ID));
  const needs = [
    services && "A service needs you",
    calls.length > 0 && `Patching needs you: ${counted(calls.length, "call")}`,
    waiting.length > 0 && (waiting.length > 1 ? `${waiting.length} runs need you` : "A run needs you"),
  ].filter(Boolean);
  if (needs.length > 0) return needs.join(". ");
  if (runs.data) return "Patching needs nobody";
  return runs.problem ? "It is unknown whether a run needs you" : "Waiting for the open runs…";
}

// Notices has the calls about services, and the other facts that must not lie below the fold.
function Notices({ seen, session, alerts }) {
  const silent = seen.peers.filter((peer) => peer.Offline).map((peer) => peer.Name);
  const services = useRead(session, "services", 30000, seen.news.members).data ?? [];
  const illHosts = (service) => service.Members.filter((host) => !host.Healthy && !host.Offline).map((host) => host.Name);
  const urgent = seen.info.needs_operator ?? [];
  const notices = [
    silent.length > 0 && html`<a href="#/hosts">${few(silent)}</a> ${silent.length > 1 ? "do" : "does"} not answer.`,
    ...services.filter((service) => illHosts(service).length > 0).map((service) =>
      html`<a href="#/services">${service.Name}</a> is not healthy on ${few(illHosts(service))}.`),
    ...(seen.info.errors ?? []).filter((text) => !urgent.includes(text)).map((text) => html`<${Remedy} text=${text} session=${session} />`),
    ...alerts.filter(({ error, firing }) => error || firing?.length > 0).map(({ name, on, error, firing }) =>
      html`Prometheus gives ${error ? "no answer" : counted(firing.length, "alert")} for <b>${name}</b>, on ${on ?? "all hosts"}.`),
  ].filter(Boolean);
  return urgent.length + notices.length > 0 && html`<section class="panel" aria-label="Notices"><ul class="issues">
    ${urgent.map((text) => html`<li><${Icon} name="warning" /><div><b>Needs you:</b> <${Remedy} text=${text} session=${session} /></div></li>`)}
    ${notices.map((notice) => html`<li><${Icon} name="info" /><div>${notice}</div></li>`)}
  </ul></section>`;
}
