// The hosts' work in a patch or a reboot: packages, kernels, and what is left.
import { changesOf, counted, few, undoNotes } from "../hosts.js";
import { html } from "../html.js";
import { Panel } from "./panel.js";
import { Prose } from "./prose.js";

// WorkNotes shows a host's change of kernel, what the run leaves out there, its undo, and its warnings.
// It skips what the summary on the same screen has.
export function WorkNotes({ work, summary }) {
  const [before, after] = [work.before?.kernel, work.after?.kernel];
  const isNew = (text) => text && !summary?.notes?.some((note) => note.text === text);
  return [
    after && after !== before && `kernel ${before} → ${after}`,
    work["left-out"] && !summary?.["left-out"] && `left out: ${few(work["left-out"])}`,
    work.stale && !(summary && work.after) && `old code stays in ${few(work.stale)}`,
    ...undoNotes(work),
    ...(work.warnings ?? []).filter(isNew).map((text) => `warning: ${text}`),
    work["needs-reboot"],
  ].filter(isNew).map((text) => html`<p class="work" key=${text}><${Prose} plain text=${text} /></p>`);
}

const keptBack = (why) => ({ held: "left out: apt-mark holds it", phased: "waiting: it is phased" })[why] ?? `left out: ${why}`;

const securityOf = (change) => (change.security ? "security" : change["security-unknown"] && "security unknown");

// Changes lists the packages of some hosts, each of which has a name and its work as host. A long list is folded away.
export function Changes({ hosts }) {
  const changes = changesOf(hosts);
  const table = changes.length > 0 && html`<${ChangesTable} changes=${changes} />`;
  if (changes.length <= 5) return table;
  const count = (some) => new Set(some.map(({ name }) => name)).size;
  const marks = [...Map.groupBy(changes.filter(securityOf), securityOf)].map(([mark, some]) => `, ${count(some)} ${mark}`);
  return html`<details><summary>${counted(count(changes), "package")}${marks}</summary>${table}</details>`;
}

function ChangesTable({ changes }) {
  return html`<div class="changes" tabindex="0" role="group" aria-label="Packages"><table>
    <thead><tr><th>Package</th><th>Version</th><th>Hosts</th></tr></thead>
    <tbody>${changes.map((change) => html`<tr key=${change.key}>
      <td>${change.source !== change.name && html`<small>${change.source}:</small> `}${change.name}${
        securityOf(change) && html` <small>${securityOf(change)}</small>`}</td>
      <td>${change.from ?? "new"} → ${change.to}${change["left-out"] && html` <small>${keptBack(change["left-out"])}</small>`}</td>
      <td title=${change.hosts.join(", ")}>${few(change.hosts, 6)}</td>
    </tr>`)}</tbody>
  </table></div>`;
}

// RunPackages separates what a run has changed from what it has only planned. A host whose turn has
// begun and has no result may have any part of its packages.
export function RunPackages({ members }) {
  const titleOf = ({ host, step, attempt, attempts }) => {
    if (host.undo?.reverted) return "Packages changed before the undo";
    if (host.after) return "Changed packages";
    return step !== "waiting" && (attempt ?? attempts) > 0 ? "Packages that may have changed" : "Planned packages";
  };
  const groups = Map.groupBy(members.filter(({ host }) => host?.packages), titleOf);
  return [...groups.keys()].sort().map((title) => html`<${Panel} key=${title} title=${title}><${Changes} hosts=${groups.get(title)} /><//>`);
}
