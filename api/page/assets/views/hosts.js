// The members' hosts: their updates, their need for restarts and reboots, and the patch schedule.
import { stateOf } from "../confirm.js";
import { Open, useDesk } from "../desk.js";
import { HostRun } from "../dialogs/host_run.js";
import { Label } from "../dialogs/label.js";
import { counted, stayNotes } from "../hosts.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { Icon } from "../parts/icon.js";
import { List } from "../parts/list.js";
import { Enter, Exit, GiveUp, Maintenance } from "../parts/maintenance.js";
import { Panel } from "../parts/panel.js";
import { PastRuns } from "../parts/past_runs.js";
import { PatchSchedules } from "../parts/patch_schedules.js";
import { Prose } from "../parts/prose.js";
import { Report } from "../parts/report.js";
import { Changes } from "../parts/work.js";
import { useRead } from "../read.js";
import { barsOthers } from "../services.js";

export function Hosts({ seen, session }) {
  const desk = useDesk(session);
  const read = useRead(session, "hosts", 5000, desk.changes); // not at each event, because it asks every host
  const hosts = read.data?.map((host) => ({ ...host, id: host.Name }));
  const { upgrade } = seen;
  const busy = barsOthers(upgrade);
  const mayRun = session.may("operator") && !busy;
  const buttons = (host) => {
    const about = { name: host.Name, session, done: read.again };
    const inTurn = upgrade?.nodes.some((row) => row.name === host.Name && row.overdue);
    const overdue = inTurn || (host.Offline && host.Maintenance?.Step === "exiting");
    const state = inTurn ? upgrade.confirm?.[`host/${host.Name}`] : stateOf("host", host.Name, host.Maintenance?.ID);
    const down = hosts.filter((other) => other.Offline && other !== host).map((other) => other.Name);
    return html`
      ${mayRun && host.Enabled && !host.Maintenance && html`
        <${Open} desk=${desk} label="Reboot ${host.Name}" dialog=${HostRun} noun="reboot" only=${host.Name} />`}
      ${!host.Maintenance && (!busy || upgrade.status !== "working" || upgrade.paused) && html`<${Enter} ...${about} down=${down} />`}
      ${host.Maintenance && host.Maintenance.Step !== "exiting" && html`<${Exit} ...${about} maintenance=${host.Maintenance} />`}
      ${overdue && html`<${GiveUp} ...${about} inTurn=${inTurn} state=${state} />`}`;
  };
  const columns = [
    ["Host", (host) => html`<b>${host.Name}</b><p class="work">${host.Kernel}</p>
      <p class="work">${Object.entries(host.Labels ?? {}).map((pair) => pair.join("=")).join(" ")}</p>`],
    ["Leads", describeLeads],
    ["Updates", describeUpdates],
    ["Needs", describeNeeds],
    ...(hosts?.some((host) => host.Undo) ? [["Undo", describeUndo]] : []),
    ["State", (host) => html`<${State} host=${host} />`],
    ...(session.may("operator") ? [["Actions", buttons]] : []),
  ];
  const notice = html`${!hosts && !read.problem && html`<p class="note" role="status">Asking the hosts…</p>`}
    ${busy && html`<p class="note">No patch or reboot can start until <a href="#/now">the current run</a> is over.</p>`}`;
  return html`<div class="hosts">
    <${List} title="Hosts" note="Updates are counted by each host's package lists, as they were last refreshed." read=${read} rows=${hosts} columns=${columns} above=${notice}>
      ${mayRun && hosts && html`<${Open} desk=${desk} label="Patch the hosts" look="main" dialog=${HostRun} noun="patch" />
        <${Open} desk=${desk} label="Reboot the hosts" dialog=${HostRun} noun="reboot" />`}
      <${Open} desk=${desk} label="Label hosts" dialog=${Label} names=${seen.peers.map((peer) => peer.Name)} />
      <${Report} session=${session} />
    <//>
    ${desk.dialog}
    <div class="panels">
      <div><${Warnings} hosts=${hosts ?? []} /><${PatchSchedules} desk=${desk} /><${PastRuns} desk=${desk} /></div>
      ${hosts?.some((host) => host.Packages) && html`<${Panel} title="Pending updates"><${Changes} hosts=${hosts.map((host) => ({ name: host.Name, host: { packages: host.Packages } }))} /><//>`}
    </div>
  </div>`;
}

function describeLeads({ Leads, FloatingAddresses, SharedAddresses }) {
  if (SharedAddresses) {
    return html`${Leads.join(", ")}<ul class="chips">${SharedAddresses.map(({ address, hosts }) => html`
      <li key=${address} class="ill"><${Icon} name="cross" />floating address ${address} is on ${counted(hosts.length, "host")}</li>`)}</ul>`;
  }
  if (!FloatingAddresses) return Leads.join(", ") || "-";
  return html`${Leads.join(", ")}<p class="work">floating address ${FloatingAddresses.join(", ")}</p>`;
}

function describeUpdates({ Unknown, Updates, SecurityUpdates, HeldSecurityUpdates, SecurityUnknown, SecuritySince, Packages, Refreshed }) {
  if (Unknown) return "unknown";
  const phased = Packages?.filter((one) => one["left-out"] === "phased").length ?? 0;
  const leftOut = (Packages?.length ?? 0) - Updates - phased;
  const security = SecurityUpdates > 0
    ? ` (${SecurityUnknown ? "at least " : ""}${SecurityUpdates} security)`
    : SecurityUnknown && " (security unknown)";
  return html`${Updates}${security}${phased > 0 && `, ${phased} phased`}${leftOut > 0 && `, ${leftOut} left out`}${HeldSecurityUpdates > 0 && ` (${HeldSecurityUpdates} security)`}
    ${SecuritySince && html`<p class="work">security since <${Moment} at=${SecuritySince} /></p>`}
    ${Refreshed && html`<p class="work">lists of <${Moment} at=${Refreshed} /></p>`}`;
}

function describeNeeds({ NeedsReboot, RebootReason, NeedsRestart, Replaced, Stale = {} }) {
  if (NeedsReboot === "yes") return `reboot: ${RebootReason}`;
  const others = Object.entries(Stale).map(([unit, cause]) => `${unit} (${cause})`);
  const shown = others.length > 3 ? [counted(others.length, "unit")] : others; // the warnings name all
  const restarts = [...NeedsRestart.map((service) => `${service} (${Replaced[service]})`), ...shown].join(", ");
  return [NeedsReboot !== "no" && "reboot: unknown", restarts && `restart: ${restarts}`].filter(Boolean).join(", ") || "-";
}

function describeUndo({ Undo, Unknown }) {
  if (!Undo) return Unknown ? "unknown" : "off";
  if (Undo.Unknown) return "unknown";
  if (!Undo.Packages && Undo.Reverted && Undo.Stays) return "partly undone";
  if (!Undo.Packages) return Undo.Reverted ? "on the old versions" : "nothing kept";
  return html`${counted(Undo.Packages.length, "package")}<p class="work">patched <${Moment} at=${Undo.Patched} /></p>`;
}

function State({ host }) {
  const lack = host.Offline ? "does not answer" : !host.Enabled && "not enabled";
  if (host.Maintenance) return html`<${Maintenance} maintenance=${host.Maintenance} />${lack && html`<p class="work">${lack}</p>`}`;
  return html`<${Prose} text=${[host.State, lack].filter(Boolean).join(", ") || "-"} />`;
}

const needProtection = ({ Unprotected = [], HostBound = [] }) => Unprotected.filter((unit) => !HostBound.includes(unit));

// notesOf returns a host's warnings, and the reasons for what is unknown.
const notesOf = (host) => [
  !host.Enabled && !host.Offline && "to allow patches and reboots, run `sudo theseus host enable` there",
  host.Unknown && !host.Offline && `the updates are unknown: ${host.Unknown}`,
  host.NeedsReboot === "unknown" && host.RebootReason && `the need for a reboot is unknown: ${host.RebootReason}`,
  host.RefreshError && `the last refresh of the package lists has failed: ${host.RefreshError}`,
  host.SecurityUnknown && `the security updates are unknown: ${host.SecurityUnknown}`,
  host.Stale && `unregistered units run replaced code: ${Object.keys(host.Stale).join(", ")}; reboot, or add --restart-others to your patch or schedule`,
  needProtection(host).length > 0 &&
    `listening units are unprotected: ${needProtection(host).join(", ")}; see \`theseus service register\``,
  host.Undo?.Unknown && `it is unknown what can be undone: ${host.Undo.Unknown}`,
  ...stayNotes(host.Undo?.Stays),
  ...(host.Warnings ?? []),
].filter(Boolean);

function Warnings({ hosts }) {
  const notes = Map.groupBy(hosts.flatMap((host) => notesOf(host).map((text) => ({ text, name: host.Name }))), ({ text }) => text);
  return notes.size > 0 && html`<${Panel} title="Warnings"><ul class="issues">${[...notes].map(([text, all]) => html`
    <li key=${text}><${Icon} name="warning" /><p><b>${all.map(({ name }) => name).join(", ")}</b>: <${Prose} text=${text} /></p></li>`)}</ul><//>`;
}
