// One of several open runs, with its own buttons and a time line.
import { actionsOf } from "../actions.js";
import { hasTurn, wordFor } from "../cluster.js";
import { confirming } from "../confirm.js";
import { Open } from "../desk.js";
import { Approve } from "../dialogs/approve.js";
import { shortID } from "../hosts.js";
import { html } from "../html.js";
import { Moment, span, useClock } from "../moment.js";
import { describeOptions } from "../options.js";
import { useRead } from "../read.js";
import { packagelessName, stateWord } from "../services.js";
import { Act } from "./act.js";
import { linkTo } from "./actions.js";
import { GiveUp } from "./maintenance.js";
import { UndoRun } from "./past_runs.js";
import { Prose } from "./prose.js";
import { hasEnded, Summary, summaryOf } from "./summary.js";

export const useOpenRuns = (session, news) => useRead(session, "runs?Open=true", 3000, news);

// A brief run unfolds its time line only while it is at work. call is the call about it, if the screen has one.
export function Run({ run, seen, desk, brief, call }) {
  const { session } = desk;
  const news = [run.State, run.Done, run.Detail].join();
  const { data, problem } = useRead(session, `runs/${run.ID}/status`, 15000, news);
  const unfolded = run.Hosts.length <= 12 && (!brief || run.State === "working");
  const params = data?.Params;
  const { on, ...options } = run.Selection ?? {};
  const title = on ? `${run.Title} on ${on}` : run.Title;
  return html`<section class="panel run" data-run=${run.ID} data-state=${run.State}>
    <header>
      <h2><span>${stateWord(run.State)}</span> ${title}</h2>
      <progress max=${run.Hosts.length} value=${run.Done} aria-label="hosts done" /><small>${run.Done} of ${run.Hosts.length} done</small>
      ${params && session.may("operator") && html`<${Buttons} run=${run} params=${params} title=${title} desk=${desk} />`}
    </header>
    ${problem ? html`<p>${problem}</p>` : html`<${Standing} run=${run} params=${params} call=${call} session=${session} />`}
    ${params?.superseded && html`<p><b>Superseded in the archive:</b> ${params.superseded.join(", ")}</p>`}
    <p class="work"><code>${shortID(run.ID)}</code> · by ${run.OrderedBy}${
      describeOptions(options).map(([name, text]) => ` · ${name.toLowerCase()}: ${text}`)}
      ${run.ID === seen.upgrade?.id && html` · <a href="#/ship">Steps and transcript</a>`}</p>
    ${params && html`<details open=${unfolded}><summary>Time line</summary><${Bars} rows=${params.nodes} /></details>`}
  </section>`;
}

// Standing says how a run stands, as far as its call does not.
function Standing({ run, params, call, session }) {
  const summary = summaryOf(params);
  if (summary && call) {
    const evidence = summary.evidence?.filter(({ cause, logs }) => logs || !call.summary?.includes(cause));
    return html`<${Summary} summary=${{ ...summary, evidence, choices: [], next: hasEnded(params) && summary.next }} session=${session} />`;
  }
  if (summary) return html`<p><b>${summary.headline}</b></p><${Summary} summary=${summary} session=${session} />`;
  const end = params?.["expected-end"] ?? (run.State === "baking" && params?.["waiting-for"]?.until);
  return !call && html`<p><${Prose} plain text=${run.Detail} />${end && html`; until about <${Moment} at=${end} />`}</p>`;
}

const verbs = { pause: ["Pause", "pause"], resume: ["Resume", "resume"], start: ["Resume", "resume"], unstage: ["Stop", "stop"] };

// A package is started, completed and rolled back in the view that shows it.
function Buttons({ run, params, title, desk }) {
  const { session, changed } = desk;
  const isPatch = run.Kind === "patch";
  const approves = run.Selection?.requireApproval && run.Status === "working";
  const ofPackage = !packagelessName(params) || params.status === "staged";
  const actions = actionsOf(params).filter(({ id }) => id in verbs && (!ofPackage || params.status === "working"));
  return html`<div class="buttons">
    ${isPatch && (approves || run.State === "baking") && html`<${Approval} run=${run} desk=${desk} />`}
    ${isPatch && (run.Done > 0 || run.Status === "failed") && html`<${UndoRun} id=${run.ID} desk=${desk} />`}
    ${params.nodes.filter((row) => row.overdue).map(({ name }) => html`
      <${GiveUp} key=${name} name=${name} inTurn state=${params.confirm?.[`host/${name}`]} session=${session} done=${changed} />`)}
    ${actions.map(({ id, text, danger, state }) => {
      const [label, verb] = verbs[id];
      const send = () => session.client.send("POST", `runs/${params.id}/${verb}`, undefined, confirming(state)).then(changed);
      return html`<${Act} key=${id} label=${label} title="${label} the ${title}?" danger=${danger} run=${send}><p>${text}</p><//>`;
    })}
    ${ofPackage && html`<a href=${linkTo(params)}>Open the upgrade</a>`}
  </div>`;
}

// Approval says who has approved the whole list. Until then it offers that, and afterwards only the end of a bake.
function Approval({ run, desk }) {
  const { data: list } = useRead(desk.session, `runs/${run.ID}/approval`, 30000, `${desk.changes} ${run.State}`);
  const names = [...new Set(list?.updates.map((update) => update["approved-by"]))];
  const approved = names.length > 0 && names.every(Boolean);
  const label = run.Selection?.requireApproval && !approved ? "Approve" : run.State === "baking" && "End the bake";
  return html`${approved && html`<small>approved by ${names.join(", ")}</small>`}
    ${label && html`<${Open} desk=${desk} label=${label} dialog=${Approve} run=${run.ID} waives=${approved} />`}`;
}

function Bars({ rows }) {
  const now = useClock(rows.some(hasTurn) ? 1000 : 0);
  const turned = (row) => row.claimed && row.step !== "waiting";
  const turns = rows.filter(turned).map((row) => {
    const from = +new Date(row.claimed);
    return { ...row, from, took: Math.max(0, (hasTurn(row) ? now : new Date(row.settled ?? row.since)) - from) };
  });
  const { placed, length } = withoutGaps(turns.sort((a, b) => a.from - b.from));
  const share = (time) => `${(100 * time) / length}%`;
  const lookOf = (row) => (row.overdue || row.step === "failed" ? "ill" : hasTurn(row) ? "away" : "after");
  const wordOf = (row) => (row.overdue ? "overdue" : row.waits ? "blocked" : (row.host?.stage ?? wordFor(row.step, row.host)));
  return html`<ol class="bars ${rows.length > 24 ? "many" : ""}">${[...placed, ...rows.filter((row) => !turned(row))].map((row) => html`
    <li key=${row.id} title=${row.waits}><b title=${row.name}>${row.name}</b>
      <span>${turned(row) && html`<i class=${lookOf(row)} style=${{ left: share(row.left), width: share(row.took) }} />`}</span>
      <small>${wordOf(row)}${turned(row) && ` ${span(row.took)}`}</small>
    </li>`)}</ol>
    ${placed.length > 0 && html`<p class="work">From <${Moment} at=${placed[0].from} />; times without a turn are left out.</p>`}`;
}

// withoutGaps places sorted turns on an axis that skips idle times. Beside a bake of days, a turn would have no width.
function withoutGaps(turns) {
  let [skipped, reached] = [0, 0];
  const placed = turns.map((turn) => {
    skipped += Math.max(0, turn.from - reached);
    reached = Math.max(reached, turn.from + turn.took);
    return { ...turn, left: turn.from - skipped };
  });
  return { placed, length: Math.max(1, reached - skipped) };
}
