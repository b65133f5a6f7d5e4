// The way of the updates, with a column for each stage.
import { Open } from "../desk.js";
import { Approve } from "../dialogs/approve.js";
import { Allow, Withhold } from "../dialogs/withhold.js";
import { few, naturally, shortID } from "../hosts.js";
import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { useRead } from "../read.js";
import { byStage, nameOf, versionOf } from "../updates.js";
import { Icon } from "./icon.js";
import { Prose } from "./prose.js";
import { Some } from "./some.js";
import { Unknown } from "./unknown.js";

const stages = {
  waiting: { title: "Waiting", icon: "ring" },
  baking: { title: "Baking", icon: "clock" },
  approval: { title: "Awaiting approval", icon: "pause" },
  spreading: { title: "Spreading", icon: "half" },
  "left-out": { title: "Left out", icon: "final" },
};

const distinct = (all) => [...new Set(all)];
const namesIn = (updates, field) => distinct(updates.flatMap((update) => update[field] ?? [])).sort(naturally);

// news changes when the updates may have moved on.
export function Way({ desk, news }) {
  const pending = useRead(desk.session, "hosts/updates", 10000, news);
  const withheld = useRead(desk.session, "hosts/withheld", 10000, news);
  const [wanted, want] = useState("");
  const fits = (...names) => names.some((name) => name?.toLowerCase().includes(wanted));
  const entries = withheld.data?.filter((entry) => fits(entry.package, entry.source)) ?? [];
  const hasEntry = (update) => update.state === "withheld" && entries.some((entry) => (entry.source ?? entry.package) === update.source);
  const shown = (update) => fits(update.source, ...update.packages, ...update.hosts) && !hasEntry(update);
  const updates = byStage(pending.data?.updates ?? []);
  return html`<section class="panel way">
    <header><h2>The way of the updates</h2><div class="buttons">
      <input type="search" name="find" placeholder="Find a package or a host" aria-label="Find a package or a host"
        onInput=${(event) => want(event.target.value.trim().toLowerCase())} />
      <${Open} desk=${desk} label="Withhold by name" dialog=${Withhold} />
    </div></header>
    <div class="stages">${Object.keys(stages).map((name) => html`<${Stage} key=${name} name=${name}
      updates=${updates.get(name)?.filter(shown) ?? []} entries=${name === "left-out" ? entries : []}
      known=${pending.data && (name !== "left-out" || withheld.data)} desk=${desk} />`)}</div>
    ${pending.data?.unknown && html`<p class="caution">The updates of ${few(pending.data.unknown)} are unknown, or may be out of date.
      ${" "}<a href="#/hosts">See why</a></p>`}
    <${Unknown} what="updates" read=${pending} /><${Unknown} what="withheld versions" read=${withheld} />
  </section>`;
}

function Stage({ name, updates, entries, known, desk }) {
  const count = distinct(updates.map(versionOf)).length + entries.length;
  const batches = Map.groupBy(updates, ({ state, run, arrives }) => [state, run, arrives?.slice(0, 13)].join()); // by the hour
  const reasons = Map.groupBy(entries, ({ reason, by, run }) => [reason, by, run].join());
  const cards = [
    ...[...reasons].map(([key, some]) => html`<${Entries} key=${key} entries=${some} desk=${desk} />`),
    ...[...batches].map(([key, some]) => html`<${Batch} key=${key} updates=${some} desk=${desk} />`),
  ];
  return html`<div data-stage=${name} class=${count > 0 ? "filled" : ""}>
    <h3><${Icon} name=${stages[name].icon} />${stages[name].title} <b>${known ? count : "?"}</b></h3>
    <${Some} items=${cards} most=${3} look="batches" />
  </div>`;
}

const Names = ({ names }) => html`<span title=${names.join(", ")}>${few(names)}</span>`;

// Batch shows updates that have the same state, run and arrival. A reason or hosts that they share are named once.
function Batch({ updates, desk }) {
  const { state, run } = updates[0];
  const bad = ["no-first", "ill", "unavailable"].includes(state);
  const [arrives] = updates.map((update) => update.arrives).sort();
  const shared = updates.every(({ shown }) => shown === updates[0].shown);
  const installed = namesIn(updates, "installed");
  const versions = Map.groupBy(updates.toSorted((a, b) => !a.security - !b.security), versionOf);
  const sameHosts = distinct([...versions.values()].map((same) => `${namesIn(same, "installed")} ${namesIn(same, "hosts")}`)).length === 1;
  const rows = [...versions].map(([key, same]) => html`
    <${Update} key=${key} same=${same} explained=${shared} placed=${sameHosts} desk=${desk} />`);
  return html`<li class=${bad ? "bad" : ""}>
    ${state === "baking" && run && arrives && html`<${BakeEnd} run=${run} desk=${desk} />`}
    ${shared && html`<p><${Prose} plain text=${updates[0].shown ?? updates[0].why ?? ""} /></p>`}
    <dl>
      ${sameHosts && installed.length > 0 && html`<dt>on</dt><dd><${Names} names=${installed} /></dd>`}
      ${sameHosts && html`<dt>for</dt><dd><${Names} names=${namesIn(updates, "hosts")} /></dd>`}
      ${arrives && html`<dt>earliest</dt><dd><${Moment} at=${arrives} /></dd>`}
    </dl>
    <${Some} items=${rows} most=${3} look="versions" />
    ${state === "unapproved" && run && html`<${Open} desk=${desk} label="Review and approve" look="main" dialog=${Approve} run=${run} />`}
  </li>`;
}

function BakeEnd({ run, desk }) {
  const state = useRead(desk.session, `runs/${run}`, 10000, desk.changes).data?.State;
  const until = useRead(desk.session, `runs/${run}/status`, 15000, state).data?.Params["waiting-for"]?.until;
  return state === "baking" && until && html`<p><b>baking until <${Moment} at=${until} /></b></p>`;
}

// Update shows one version, which the members list once for each platform and reason.
function Update({ same, explained, placed, desk }) {
  const { source, version, security, state } = same[0];
  const installed = namesIn(same, "installed");
  return html`<li>
    <p title="${namesIn(same, "packages").join(", ")} for ${namesIn(same, "hosts").join(", ")}">
      <b>${source}</b>${security && html` <mark>security</mark>`} <small>${version}</small></p>
    ${state !== "withheld" && html`<${Open} desk=${desk} label="Withhold" of=${source} look="small" dialog=${Withhold}
      name=${source} version=${version} />`}
    ${!placed && html`<p class="work">${installed.length > 0 && html`on <${Names} names=${installed} />; `}
      for <${Names} names=${namesIn(same, "hosts")} /></p>`}
    ${!explained && html`<p class="work"><${Prose} plain text=${namesIn(same, "shown").join("; ")} /></p>`}
  </li>`;
}

// Entries shows the versions that are withheld for one reason.
function Entries({ entries, desk }) {
  const { reason, shown = reason, by, at, run } = entries[0];
  const rows = entries.map((entry) => html`<li key=${nameOf(entry)}>
    <p><b>${entry.package}</b> <small>${entry.version ?? "all versions"}</small></p>
    <${Open} desk=${desk} label="Allow" of=${entry.package} look="small" dialog=${Allow} entry=${entry} />
  </li>`);
  return html`<li>
    <p>${shown}</p><p class="work">withheld by ${run ? `the run ${shortID(run)}` : by}, <${Moment} at=${at} /></p>
    <${Some} items=${rows} most=${3} look="versions" />
  </li>`;
}
