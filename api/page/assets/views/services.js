// The adopted and registered services, each with its hosts and its open runs.
import { shortly } from "../cluster.js";
import { html } from "../html.js";
import { Act } from "../parts/act.js";
import { linkTo } from "../parts/actions.js";
import { Icon } from "../parts/icon.js";
import { Panel } from "../parts/panel.js";
import { Prose } from "../parts/prose.js";
import { useOpenRuns } from "../parts/run.js";
import { On, optionsIn } from "../parts/start.js";
import { useRead } from "../read.js";
import { barsOthers, healthOf, labelOf, naming, stateWord } from "../services.js";

export function Services({ seen, session }) {
  const { data: services, problem } = useRead(session, "services", 3000, seen.news.members);
  const busy = barsOthers(seen.upgrade);
  const open = useOpenRuns(session, seen.upgrade).data ?? [];
  const runsOf = (service) => open.filter((run) => run.Services?.includes(service.Name));
  const inRun = (service) => runsOf(service).some((run) => run.Status !== "staged");
  return html`<header class="headline"><div><h1>Services</h1><p>The adopted and registered services. To upgrade an adopted one, drop its package in the Upgrade view.</p></div></header>
    ${problem && html`<p class="problems" role="alert"><${Prose} text=${problem} /></p>`}
    ${services?.length === 0 && html`<p class="note">No host has adopted or registered a service. Run <code>theseus service register</code> on each host, or begin an adoption with <code>theseus service init</code>.</p>`}
    ${busy && services?.length > 0 && html`<p class="note">No service can be restarted until <a href="#/now">the current upgrade</a> is completed or unstaged.</p>`}
    <div class="services">${services?.map((service) => html`
      <${Panel} key=${service.Name} title="${service.Name} ${versionsOf(service)}" aside=${!busy && !inRun(service) && session.may("operator") && html`<${Restart} service=${service} session=${session} />`}>
        <table>
          <thead><tr><th>Host</th><th>Runs</th><th>State</th></tr></thead>
          <tbody>${service.Members.map((host) => html`<${Host} key=${host.Name} host=${host} />`)}</tbody>
        </table>
        ${runsOf(service).map((run) => html`<${OpenRun} key=${run.ID} run=${run} />`)}
        ${service.Earlier && html`<${Earlier} service=${service} session=${session} />`}
      <//>`)}</div>`;
}

const OpenRun = ({ run }) => html`<p class="note" data-run=${run.ID}>
  <a href=${run.Kind === "service-upgrade" ? `#/upgrade/${run.ID}` : "#/estate"}>${run.Title}</a>: <b>${stateWord(run.State)}</b>,
  ${" "}${run.Done} of ${run.Hosts.length} done, by ${run.OrderedBy}. <${Prose} plain text=${run.Detail} />
</p>`;

function Earlier({ service, session }) {
  return html`<details open>
    <summary>Earlier releases of ${service.Name}</summary>
    ${service.Earlier.map((release) => html`<p key=${release.Version} class="note">
      <b>${release.Version}</b>${" "}
      ${release.Refusal ? html`<${Prose} text=${release.Refusal} />` : session.may("operator") && html`<${GoBack} release=${release} session=${session} />`}
    </p>`)}
  </details>`;
}

function GoBack({ release, session }) {
  const { Package: name, Version: version } = release;
  const run = async () => {
    const profile = await session.client.send("POST", `system/upgrade/rollback?to=${encodeURIComponent(version)}`, undefined, naming(name));
    if (profile?.Params) location.assign(linkTo(profile.Params));
  };
  return html`<${Act} label="Go back to ${name} ${version}" title="Go back to ${name} ${version}?" run=${run}>
    <p>One host at a time returns to the files that it has kept. The data stays as it is, and no migration runs.</p>
  <//>`;
}

const versionOf = (host) => labelOf(host.Version, host.DebVersion);

const versionsOf = (service) => [...new Set(service.Members.map(versionOf).filter(Boolean))].join(" and ");

function Host({ host }) {
  return html`<tr>
    <td><b>${host.Name}</b>${host.Leader && html` <span class="role leader"><${Icon} name="flag" />leader</span>`}
      ${host.Cluster && html`<p class="work">cluster ${host.Cluster}</p>`}</td>
    <td>${versionOf(host)} <small>${host.Registered ? "registered" : html`<code title=${host.Image}>${shortly(host.Image)}</code>`}</small></td>
    <td>
      <p class=${host.Healthy ? "good" : "bad"}><${Icon} name=${host.Healthy ? "check" : "cross"} />${healthOf(host)}${host.Reason && html`: <${Prose} text=${host.Reason} />`}</p>
      ${host.ClientFault && html`<p class="drift"><${Icon} name="warning" /><${Prose} text=${host.ClientFault} /></p>`}
      ${host.OwnTestFault && html`<p class="drift"><${Icon} name="warning" /><${Prose} text=${host.OwnTestFault} /></p>`}
      ${host.Issues?.map((issue) => html`<p key=${issue} class="drift"><${Icon} name="warning" />drift: <${Prose} text=${issue} /></p>`)}
    </td>
  </tr>`;
}

function Restart({ service, session }) {
  const unhealthy = service.Members.filter((host) => !host.Healthy && !host.Offline).map((host) => host.Name);
  const run = async (form) => {
    await session.client.send("POST", `services/${encodeURIComponent(service.Name)}/restart`, optionsIn(form));
    location.assign("#/now");
  };
  return html`<${Act} label="Restart ${service.Name}" title="Restart ${service.Name}?" run=${run}>
    <p>One host at a time, its leader last, with the files that each host has.</p>
    <fieldset>
      ${unhealthy.length > 0 && html`<label class="accept"><input type="checkbox" name="ignore" value="unhealthy" />Accept <b>unhealthy</b>, and begin with ${unhealthy.join(", ")}</label>`}
      <label>Each host has to stay healthy for<input name="probation" placeholder="10s" pattern="([0-9]+(h|m|s|ms))+" /></label>
      <${On} />
    </fieldset>
  <//>`;
}

// ServiceSummary shows a line for each service while no upgrade is staged.
export function ServiceSummary({ services }) {
  return html`<ul class="issues">${services.map((service) => {
    const healthy = service.Members.filter((host) => host.Healthy).length;
    const drifted = service.Members.filter((host) => host.Issues).map((host) => host.Name);
    const unserved = service.Members.filter((host) => host.ClientFault).map((host) => host.Name);
    const untested = service.Members.filter((host) => host.OwnTestFault).map((host) => host.Name);
    const well = healthy === service.Members.length && drifted.length + unserved.length + untested.length === 0;
    return html`<li key=${service.Name} class=${well ? "good" : ""}><${Icon} name=${well ? "check" : "warning"} />
      <p><a href="#/services">${service.Name}</a> ${versionsOf(service)}: ${healthy} of ${service.Members.length} healthy${drifted.length > 0 && `, drift on ${drifted.join(", ")}`}${
        unserved.length > 0 && `, client checks fail on ${unserved.join(", ")}`}${
        untested.length > 0 && `, your own test fails on ${untested.join(", ")}`}</p></li>`;
  })}</ul>`;
}
