// The estate at a glance: the open runs, the clusters with their spare budgets, and the hosts by label.
import { Open, useDesk } from "../desk.js";
import { Label } from "../dialogs/label.js";
import { counted, naturally } from "../hosts.js";
import { html, useState } from "../html.js";
import { Icon } from "../parts/icon.js";
import { Panel } from "../parts/panel.js";
import { Prose } from "../parts/prose.js";
import { Run, useOpenRuns } from "../parts/run.js";
import { useRead } from "../read.js";

export function Estate({ seen, session }) {
  const desk = useDesk(session);
  const runs = useOpenRuns(session, desk.changes);
  const groups = useRead(session, "hosts/groups", 3000);
  const hosts = useRead(session, "hosts", 10000, desk.changes);
  const problem = runs.problem ?? groups.problem ?? hosts.problem;
  const looks = looksOf(hosts.data ?? [], groups.data ?? []);
  const tight = groups.data?.filter((group) => group.spare === 0).length;
  return html`<div class="estate">
    <header class="headline"><div>
      <h1>${counted(seen.peers.length, "host")}${runs.data && `, ${counted(runs.data.length, "open run")}`}</h1>
      <p>${groups.data && `${groups.data.length - tight} of ${counted(groups.data.length, "group")} can spare a host. `}
        <a href="#/hosts">Patch or reboot</a></p>
    </div><div class="buttons">
      <${Open} desk=${desk} label="Label hosts" dialog=${Label} names=${seen.peers.map((peer) => peer.Name)} />
    </div></header>
    ${desk.dialog}
    ${problem && html`<p class="problems" role="alert"><${Prose} text=${problem} /></p>`}
    ${runs.data?.map((run) => html`<${Run} key=${run.ID} run=${run} seen=${seen} desk=${desk} />`)}
    ${hosts.data ? html`<${ByLabel} hosts=${hosts.data} looks=${looks} />` : html`<p class="note" role="status">Asking the hosts…</p>`}
    <${Addresses} hosts=${hosts.data ?? []} />
    ${groups.data && html`<${Panel} title="Hosts by cluster" aside="those that can spare no host first"><div class="groups">
      ${groups.data.toSorted((a, b) => a.spare - b.spare).map((group) => html`<${Group} key=${group.name} group=${group} looks=${looks} />`)}
    </div><//>`}
  </div>`;
}

function Addresses({ hosts }) {
  const holders = hosts.filter((host) => host.FloatingAddresses);
  const shared = new Map(hosts.flatMap((host) => host.SharedAddresses ?? []).map((one) => [one.address, one.hosts]));
  return holders.length + shared.size > 0 && html`<${Panel} title="Floating addresses"><ul class="chips">
    ${holders.map((host) => html`<li key=${host.Name} class=${host.SharedAddresses ? "ill" : ""}>
      ${host.SharedAddresses && html`<${Icon} name="cross" />`}<b>${host.Name}</b> has ${host.FloatingAddresses.join(", ")}</li>`)}
  </ul>${[...shared].map(([address, names]) => html`<div key=${address} class="problems" role="alert">
    <p>${address} is on ${names.join(", ")} at once, so its clients may reach any of them. <a href="#/hosts">See the remedy</a></p></div>`)}<//>`;
}

const legend = {
  current: { icon: "check", text: "up to date" },
  due: { icon: "dot", text: "needs updates, a restart or a reboot" },
  out: { icon: "half", text: "in its turn or in maintenance" },
  ill: { icon: "cross", text: "failed, unhealthy or silent" },
  unknown: { icon: "ring", text: "needs unknown" },
};

// looksOf returns a function that gives the look of a host, which is a key of legend, and a description.
function looksOf(hosts, groups) {
  const byName = new Map(hosts.map((host) => [host.Name, host]));
  const out = new Map(groups.flatMap((group) => Object.entries(group.out ?? {})));
  return (name) => {
    const host = byName.get(name);
    const look = lookOf(host, out.get(name));
    return { look, text: out.get(name) ?? host?.State ?? legend[look].text };
  };
}

function lookOf(host, out) {
  if (out) return ["has a turn", "is in maintenance"].includes(out) ? "out" : "ill";
  if (!host) return "unknown";
  if (host.Offline || host.SharedAddresses) return "ill";
  if (host.Packages || host.NeedsReboot === "yes" || host.NeedsRestart.length > 0 || host.Stale) return "due";
  return host.Unknown || host.NeedsReboot !== "no" ? "unknown" : "current";
}

function Chips({ names, looks }) {
  return html`<ul class="chips">${names.toSorted(naturally).map((name) => {
    const { look, text } = looks(name);
    return html`<li key=${name} class=${look} title=${text}><${Icon} name=${legend[look].icon} />${name}</li>`;
  })}</ul>`;
}

function Group({ group: { name, hosts, budget, spare, leaders, out = {} }, looks }) {
  return html`<article class=${spare === 0 ? "tight" : ""}>
    <h3>${name}</h3>
    <p class="work"><b>spare ${spare} of ${budget}</b>${leaders && html` · <${Icon} name="flag" /> leader ${leaders.join(", ")}`}</p>
    <${Chips} names=${hosts} looks=${looks} />
    <p class="work">${Object.entries(out).map((pair) => pair.join(" ")).join(", ")}</p>
  </article>`;
}

function ByLabel({ hosts, looks }) {
  const names = [...new Set(hosts.flatMap((host) => Object.keys(host.Labels ?? {})))].sort();
  const [chosen, choose] = useState("env");
  const label = names.includes(chosen) ? chosen : names[0];
  const rest = label ? `without ${label}` : "all";
  const sets = Map.groupBy(hosts, ({ Labels = {} }) => (Object.hasOwn(Labels, label) ? `${label}=${Labels[label]}` : rest));
  const choice = html`<select name="label" aria-label="Label" value=${label} onChange=${(event) => choose(event.target.value)}>
    ${names.map((name) => html`<option key=${name}>${name}</option>`)}</select>`;
  return html`<${Panel} title="Hosts by label" aside=${label && choice}>
    ${[...sets.keys()].sort(naturally).map((title) => html`<div class="labelled" key=${title}>
      <h3>${title} <small>${sets.get(title).length}</small></h3><${Chips} names=${sets.get(title).map((host) => host.Name)} looks=${looks} />
    </div>`)}
    <ul class="chips" aria-label="Legend">${Object.entries(legend).map(([look, { icon, text }]) => html`
      <li key=${look} class=${look}><${Icon} name=${icon} />${text}</li>`)}</ul>
  <//>`;
}
