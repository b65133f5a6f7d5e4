// The migrations of the upgrade, while one of them has a job that is not over.
import { html } from "../html.js";
import { useRead } from "../read.js";
import { Panel } from "./panel.js";

const shown = 8; // lines of the log

// openMigration returns the migration that runs, is paused or has failed, or undefined. upgrade may be missing.
export const openMigration = (upgrade) => upgrade?.migration?.migrations.find(({ state }) => ["running", "paused", "failed"].includes(state));

export function Migrations({ seen, session }) {
  const open = openMigration(seen.upgrade);
  if (!open) return null;
  return html`<div class="migrations"><${Panel} title="Migrations" aside=${html`<a href="#/jobs">The whole log</a>`}>
    <ul>${seen.upgrade.migration.migrations.map((one) => html`<${Row} key=${one.name} ...${one} />`)}</ul>
    <details open=${open.state !== "failed"}><summary>The end of its log</summary>
      <${LastLines} key=${open.job} id=${open.job} session=${session} news=${seen.news.jobs} /></details>
  <//></div>`;
}

const Row = ({ name, phase, state, done, total }) => html`<li>
  <span><b>${name}</b> (${phase}): ${state}${total > 0 && `, ${done.toLocaleString()} of ${total.toLocaleString()}`}</span>
  ${total > 0 && html`<progress max=${total} value=${done} aria-label="progress of ${name}" />`}
</li>`;

function LastLines({ id, session, news }) {
  const { data } = useRead(session, `jobs/${id}`, 2000, news);
  return data?.log?.length > 0 && html`<pre tabindex="0">${data.log.slice(-shown).join("\n")}</pre>`;
}
