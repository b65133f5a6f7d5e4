// The cluster as a ship, with its members and the current run.
import { callOf, isInHeadline } from "../calls.js";
import { columns, hasTurn } from "../cluster.js";
import { counted } from "../hosts.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { Actions, openUpgradeView } from "../parts/actions.js";
import { Calls } from "../parts/calls.js";
import { Drop } from "../parts/drop.js";
import { Headline } from "../parts/headline.js";
import { Hull } from "../parts/hull.js";
import { Icon } from "../parts/icon.js";
import { Impact } from "../parts/impact.js";
import { Member } from "../parts/member.js";
import { Migrations } from "../parts/migrations.js";
import { Panel } from "../parts/panel.js";
import { Patching } from "../parts/patching.js";
import { Passes, Point } from "../parts/point.js";
import { Remedy } from "../parts/remedy.js";
import { useOpenRuns } from "../parts/run.js";
import { summaryOf } from "../parts/summary.js";
import { forPeople, Transcript } from "../parts/transcript.js";
import { Waiting } from "../parts/waiting.js";
import { RunPackages } from "../parts/work.js";
import { useRead } from "../read.js";
import { stateWord, titleOf, useSubject } from "../services.js";
import { inUse } from "../updates.js";
import { ServiceSummary } from "./services.js";

const shown = 12; // lines of the transcript
const cardLimit = 12; // with more members, only those that are at work or in trouble get a card

const notable = (member) => hasTurn(member) || member.offline || member.trouble || ["failed", "reverting"].includes(member.step);

export function Ship({ seen, session, uploads, status, desk }) {
  const { upgrade, members, services } = useSubject(seen, session); // completed upgrades are shown in the history
  const issues = seen.upgrade ? ((seen.upgrade.summary ?? seen.upgrade).issues ?? []) : seen.info.errors;
  const next = summaryOf(upgrade)?.next;
  const repeating = next && callOf(status.data?.calls.filter(isInHeadline), upgrade.id);
  const calls = status.data?.calls.map((call) => (call === repeating ? { ...call, summary: next, wait: { ...call.wait, since: "" } } : call));
  const others = useOpenRuns(session).data?.filter((run) => run.ID !== seen.upgrade?.id) ?? [];
  const cards = members.length > cardLimit ? members.filter(notable) : members;
  return html`
    <${Headline} seen=${seen} members=${members} session=${session} calls=${calls?.length} called=${repeating} />
    ${inUse(status.data) && html`${!upgrade?.hosts && html`<${Patching} read=${status} />`}
      <${Calls} states=${status.data?.confirm} calls=${calls} peers=${seen.peers} desk=${desk} />`}
    <${Hull} seen=${seen} members=${members} />
    ${others.length > 0 && html`<p class="note"><a href="#/estate">${counted(others.length, "other open run")}</a>: ${
      others.map((run) => `${run.Title} (${run.State})`).join(", ")}</p>`}
    ${cards.length < members.length && html`<p class="note"><a href="#/estate">All ${members.length} hosts, by label and by cluster</a></p>`}
    <div class="members" style=${{ "--members": columns(members) }}>
      ${cards.map((member) => html`<${Member} key=${member.id} member=${member} services=${services} seen=${seen} session=${session} />`)}
    </div>
    ${upgrade && html`<${Passes} upgrade=${upgrade} /><${Point} upgrade=${upgrade} />`}
    <${Waiting} run=${upgrade} />
    <${Migrations} seen=${seen} session=${session} />
    ${upgrade && html`<${Actions} upgrade=${upgrade} session=${session} start="elsewhere" />`}
    ${!upgrade && html`<${Rest} session=${session} uploads=${uploads} />`}
    <div class="panels">
      <div>
        ${issues.length > 0 && html`<${Panel} title="Problems"><${Issues} issues=${issues} session=${session} /><//>`}
        ${!upgrade && services?.length > 0 && html`<${Panel} title="Services"><${ServiceSummary} services=${services} /><//>`}
        <${RunPackages} members=${members} />
        ${members.some((member) => member.impact) && html`<${Panel} title="Impact on clients" aside="by requests that members send through each other"><${Impact} members=${members} /><//>`}
      </div>
      ${upgrade && html`<${Panel} title="Transcript" aside="the last lines"><${LastLines} session=${session} run=${upgrade} /><//>`}
    </div>`;
}

function LastLines({ session, run }) {
  const { data: lines } = useRead(session, "system/upgrade/transcript", 30000, run.transcript.at(-1));
  return html`<${Transcript} lines=${forPeople(lines ?? []).slice(-shown)} />`;
}

const Issues = ({ issues, session }) => html`<ul class="issues">
  ${issues.map((issue) => html`<li key=${issue}><${Icon} name="warning" /><div><${Remedy} text=${issue} session=${session} /></div></li>`)}
</ul>`;

const articleOf = (run) => (run.restart || run.hosts) && (run.hosts?.undo ? "an " : "a ");

// Rest is the view while no upgrade is staged.
function Rest({ session, uploads }) {
  const { data } = useRead(session, "system/upgrade/history?limit=1", 30000);
  const last = data?.[0];
  const send = (file) => {
    openUpgradeView();
    uploads.send(file);
  };
  return html`${session.may("operator") && html`<${Drop} sending=${uploads.sending} send=${send} />`}
    ${last && html`<p class="note">The last ${last.hosts ? "run" : "upgrade"} was ${articleOf(last)}${titleOf(last)},
      ${" "}<${Moment} at=${last.ended} />: ${stateWord(last.outcome)}. <a href="#/history/${last.id}">What happened</a></p>`}`;
}
