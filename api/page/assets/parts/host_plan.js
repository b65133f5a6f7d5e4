// The result of a dry run of a patch, a reboot or an undo.
import { counted, describeWork, few, naturally, undoable } from "../hosts.js";
import { html } from "../html.js";
import { Prose } from "./prose.js";
import { Changes, WorkNotes } from "./work.js";

// lacking names the hosts whose work cannot be undone.
export function lacking(hosts) {
  if (!hosts.some((host) => host.undo)) return "It cannot be undone.";
  const on = (text, some) => (some.length > 0 ? `${text} on ${few(some.map((host) => host.name).sort(naturally), 8)}.` : "");
  const losing = hosts.filter((host) => !host.undo?.patched && undoable(host) < host.packages?.length);
  const partly = losing.filter((host) => undoable(host) > 0 || host.undo?.fallback);
  return `${on("It cannot be undone", losing.filter((host) => !partly.includes(host)))} ${on("It can be undone only in part", partly)}`;
}

// HostPlan begins with the findings, which a long list of hosts would push out of sight.
export function HostPlan({ plan }) {
  return html`<div class="host-plan">
    ${merged(plan.findings).map((finding, i) => html`<${Finding} key=${i} finding=${finding} />`)}
    ${plan.hosts.length > 0 && html`<div class="scrolls turns" tabindex="0" role="group" aria-label="Hosts"><table>
      <thead><tr><th>${counted(plan.hosts.length, "host")}</th><th>Plan</th></tr></thead>
      <tbody>${plan.hosts.map((host) => html`<tr key=${host.name}>
        <td><b>${host.name}</b>${host.round && html`<p class="work">round ${host.round}${host.first && ", first"}</p>`}</td>
        <td>${describeWork(host)}${host.leads && html`<p class="work">hands over ${host.leads.join(", ")}</p>`}<${WorkNotes} work=${host} /></td>
      </tr>`)}</tbody>
    </table></div>`}
    ${plan.groups && html`<details open=${plan.groups.length <= 4}><summary>Groups</summary>${plan.groups.map(({ name, budget, hosts }) =>
      html`<p class="work" key=${name}>${name}: ${budget} at once of ${hosts.join(", ")}</p>`)}</details>`}
    <${Changes} hosts=${plan.hosts.map((host) => ({ name: host.name, host }))} />
  </div>`;
}

// merged joins the findings that differ only in their hosts.
function merged(findings) {
  const groups = Map.groupBy(findings, (finding) => JSON.stringify({ ...finding, member: !finding.member }));
  return [...groups.values()].map((same) => ({ ...same[0], member: same[0].member && same.map(({ member }) => member).join(", ") }));
}

function Finding({ finding: { name, severity, member, what, remedy, ignored } }) {
  const text = html`<b>${name}</b>${member && ` on ${member}`}: <${Prose} text=${remedy ? `${what}; ${remedy}` : what} />`;
  if (severity === "soft" && !ignored) return html`<label class="accept"><input type="checkbox" name="ignore" value=${name} />Accept ${text}</label>`;
  return html`<p class=${severity === "hard" || name === "options" ? "caution" : ""}>${ignored ? "Accepted" : severity === "hard" ? "Blocked by" : "Advice"} ${text}</p>`;
}
