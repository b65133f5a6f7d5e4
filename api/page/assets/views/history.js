// Past runs: their outcomes and transcripts.
import { useDesk } from "../desk.js";
import { inHostRun, nounOf, shortID } from "../hosts.js";
import { html, useState } from "../html.js";
import { millis, Moment, span } from "../moment.js";
import { Icon } from "../parts/icon.js";
import { Impact } from "../parts/impact.js";
import { Panel } from "../parts/panel.js";
import { markOf, UndoRun } from "../parts/past_runs.js";
import { Point } from "../parts/point.js";
import { Rail } from "../parts/rail.js";
import { Replay } from "../parts/replay.js";
import { Summary, summaryOf } from "../parts/summary.js";
import { Timeline } from "../parts/timeline.js";
import { forPeople, textOf, Transcript } from "../parts/transcript.js";
import { Unknown } from "../parts/unknown.js";
import { RunPackages, WorkNotes } from "../parts/work.js";
import { useRead } from "../read.js";
import { save } from "../save.js";
import { stateWord, titleOf } from "../services.js";

const signs = { completed: "check", soaking: "clock", held: "pause", "rolled-back": "undo", stopped: "final", failed: "cross" };

// History shows the run whose whole or short ID is item, or else the last one.
export function History({ seen, session, item }) {
  const read = useRead(session, "system/upgrade/history", 30000, seen.news.transcript);
  const all = read.data;
  const id = item ? (all?.find((past) => shortID(past.id) === item)?.id ?? item) : all?.[0]?.id;
  const choose = (run) => location.assign(`#/history/${run}`);
  return html`<header class="headline"><div><h1>History</h1><p>The last upgrades, patches, reboots and restarts, and what clients noticed.</p></div></header>
    <${Unknown} what="past runs" read=${read} />
    ${all?.length === 0 && html`<p class="note">No runs yet.</p>`}
    ${all?.length > 0 && html`<section class="panel"><table>
      <thead><tr><th>Run</th><th>Ended</th><th class="wide">By</th><th class="wide">Took</th><th>Outcome</th></tr></thead>
      <tbody>${all.map((past) => html`<tr key=${past.id} class=${past.id === id ? "chosen" : ""}>
        <td><button class="quiet" aria-pressed=${past.id === id} onClick=${() => choose(past.id)}>${titleOf(past)}</button></td>
        <td><${Moment} at=${past.ended} /></td><td class="wide">${past["ordered-by"]}</td><td class="wide">${span(millis(past.took))}</td>
        <td><${Icon} name=${signs[past.outcome] ?? "dot"} /> ${stateWord(past.outcome)}${past.undone && past.outcome === "failed" && ", undone"}${markOf(past["taken-back"])}</td></tr>`)}</tbody>
    </table></section>`}
    ${id && html`<${Past} key=${id} id=${id} session=${session} news=${seen.news.transcript} />`}`;
}

function Past({ id, session, news }) {
  const desk = useDesk(session);
  const [only, setOnly] = useState("");
  const record = useRead(session, `system/upgrade/history/${id}`, 30000, news);
  const transcript = useRead(session, `system/upgrade/history/${id}/transcript`, 30000, news);
  const [past, lines] = [record.data, transcript.data];
  const unread = html`<${Unknown} what="details of this run" read=${record.problem ? record : transcript} />`;
  if (!past || !lines) return unread;
  const summary = summaryOf(past);
  const impacted = past.members.some((member) => member.impact);
  return html`${unread}
    <${Panel} title=${titleOf(past)}>
      <p><b>${summary.headline}</b> <small>${past["started-by"] ? "Started by" : "By"} ${past["ordered-by"]}.</small></p>
      <${Summary} summary=${summary} session=${session} past />
      <${Replay} past=${past} lines=${forPeople(lines)} /><${Timeline} past=${past} lines=${lines} />
      ${mayUndo(past) && html`<div class="buttons"><${UndoRun} id=${id} desk=${desk} /></div>`}<//>
    ${desk.dialog}
    ${past["point-of-no-return"]?.passed && html`<${Point} upgrade=${past} />`}
    <div class="panels">
      <div>
        ${impacted && html`<${Panel} title="Impact on clients" aside="by requests that members sent through each other"><${Impact} members=${past.members} /><//>`}
        <${Panel} title=${past.service || past.hosts ? "Hosts" : "Members"} aside=${`${past.runs === 1 ? "one run" : `${past.runs} runs`}, probation ${past.options.probation}`}><${Outcomes} summary=${summary} members=${past.hosts ? past.members.map(inHostRun) : past.members} /><//>
        <${RunPackages} members=${past.members} />
      </div>
      <${Panel} title="Transcript" aside=${html`<${Export} past=${past} session=${session} />`}>
        <input type="search" placeholder="Filter, such as n2" aria-label="Filter the transcript" onInput=${(event) => setOnly(event.target.value)} />
        <${Transcript} lines=${forPeople(lines).filter((line) => textOf(line).includes(only))} />
      <//>
    </div>`;
}

// mayUndo reports whether a run is a patch that has left updates on a host.
function mayUndo(past) {
  const keepsUpdates = ({ host }) => host?.after && host.packages?.some(({ name }) => !host.undo?.reverted?.includes(name));
  const installed = past.runs > 1 || past.members.some(keepsUpdates); // an earlier start may have installed some
  return past.hosts?.patch && !past.hosts.undo && !past["taken-back"]?.whole && installed;
}

// Outcomes shows each member's steps, their durations, and the member's outcome.
const Outcomes = ({ summary, members }) => html`<ul class="outcomes">${members.map((member) => html`<li key=${member.id + member.service}>
  <h3>${member.name} <small>${changeOf(member)}</small></h3>
  <${Rail} member=${member} />
  ${member.host && html`<${WorkNotes} work=${member.host} summary=${summary} />`}
</li>`)}</ul>`;

function changeOf({ ofHosts, host, version, service, from, runs, step }) {
  if (ofHosts) return host && !host.after && step !== "skipped" ? `planned: ${version}` : version;
  const change = from === runs ? `${from}${service && step === "done" ? "" : ", as before"}` : `${from} → ${runs || "unknown"}`;
  return service ? `${service} ${change}` : change;
}

// Export saves all of the API's data about an upgrade.
function Export({ past, session }) {
  const name = past.hosts ? `${nounOf(past.hosts)}-${past.id}.json` : `upgrade-${past.service ? `${past.service}-` : ""}${past.from}-to-${past.to}-${past.id}.json`;
  return html`<${Receipt} id=${past.id} session=${session} /> <button onClick=${() => save(name, [JSON.stringify(past, null, 2)], "application/json")}>Export as JSON</button>`;
}

// Receipt saves the signed receipt, which the cluster creates a few seconds after the upgrade ends.
function Receipt({ id, session }) {
  const [problem, setProblem] = useState("");
  const fetch = () => session.client.get(`system/upgrade/history/${id}/receipt`).then((signed) => save(`receipt-${id}.json`, [JSON.stringify(signed)], "application/json"), (error) => setProblem(error.message));
  return html`${problem && html`<span role="alert">${problem} </span>`}<button onClick=${fetch}>Signed receipt</button>`;
}
