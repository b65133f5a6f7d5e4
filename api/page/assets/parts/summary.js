// The members' summary of a run that has ended, or waits for a known cause.
import { few } from "../hosts.js";
import { html } from "../html.js";
import { Prose } from "./prose.js";
import { RemedyButtons } from "./remedy.js";

export const hasEnded = (run) => ["finished", "failed"].includes(run?.status);

// summaryOf returns undefined for a run that is at work, or missing.
export function summaryOf(run) {
  if (!run) return undefined;
  if (hasEnded(run)) return run.summary;
  const paused = run.paused && !run["working-node"];
  const stuck = run["needs-operator"] && run.status === "working";
  return run.causes || paused || stuck || run.nodes.some((row) => row.overdue) ? run.summary : undefined;
}

const onHosts = (hosts, text) => (hosts ? `${few(hosts, 6)}: ${text}` : text);

// Summary shows all but the headline. With past, it does not say that nobody is needed.
export function Summary({ summary, session, past }) {
  const { clients, next, marks = [], choices = [], notes = [], evidence = [], "left-out": leftOut = [] } = summary;
  const commands = choices.filter(({ command }) => command);
  const rows = [
    ["Later", marks],
    ["Clients", clients && [clients]],
    ["Needs you", (past ? summary["needs-you"] : "needs-you" in summary) && [summary["needs-you"] ? "yes" : "no"]],
    ["Next", next && [html`<${Prose} plain text=${next} />
      <${RemedyButtons} text=${commands.map(({ command }) => `\`${command}\``).join()} session=${session} />
      ${choices.length > 0 && html`<details><summary>In a shell</summary>${choices.map(({ command, effect }) => html`
        <p>${command && html`<code>${command}</code> `}<small>${effect}</small></p>`)}</details>`}`]],
    ["Left out", leftOut.map(({ packages, hosts, reason }) => html`
      <b title=${packages.join(", ")}>${few(packages, 6)}</b> on <${Prose} plain text=${onHosts(hosts, reason)} />`)],
    ["Note", notes.map(({ hosts, text }) => html`<${Prose} text=${onHosts(hosts, text)} />`)],
    ["Cause", evidence.map(({ host, cause, logs, job }) => html`<${Prose} plain text=${onHosts(host && [host], cause)} />
      ${job && html` <a href=${`#/jobs/${job}`}>The migration's log</a>`}
      ${logs && html`<details><summary>Log</summary><pre tabindex="0">${logs.join("\n")}</pre></details>`}`)],
  ].filter(([, items]) => items?.length > 0);
  return rows.length > 0 && html`<dl class="summary">${rows.map(([term, items]) => html`
    <dt key=${term}>${term}</dt>${items.map((item, i) => html`<dd key=${term + i}>${item}</dd>`)}`)}</dl>`;
}
