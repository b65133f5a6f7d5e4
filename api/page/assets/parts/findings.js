// The findings of a check and their remedies, with a card for each member.
import { columns } from "../cluster.js";
import { html } from "../html.js";
import { Icon } from "./icon.js";
import { Remedy } from "./remedy.js";

const signs = { hard: "cross", soft: "warning", advice: "info" };
const says = { hard: "blocks the start", soft: "must be accepted", advice: "advice" };

export function Findings({ report, again, session }) {
  const groups = report.findings.length ? [{ name: "Cluster", findings: report.findings }, ...report.members] : report.members;
  const verdict = report.ok ? "Nothing blocks the start." : "The start is blocked until these findings are fixed or accepted.";
  return html`<section aria-label="Check">
    <div class="members findings" style=${{ "--members": columns(groups) }}>
      ${groups.map((group) => html`<article class="member" key=${group.name}><h3>${group.name}</h3><ul>
        ${group.findings.map((finding) => html`<${Finding} key=${finding.name + finding.what} finding=${finding} session=${session} />`)}
        ${group.findings.every(({ severity }) => severity === "advice") && html`<${Ready} member=${group} />`}
      </ul></article>`)}
    </div>
    <p class="verdict ${report.ok ? "good" : "bad"}" role="status"><${Icon} name=${report.ok ? "check" : "cross"} />${verdict} <button class="quiet" onClick=${again}>Check again</button></p>
  </section>`;
}

function Finding({ finding, session }) {
  const measured = finding.measured && ` (${finding.measured}${finding.limit ? `, the limit is ${finding.limit}` : ""})`;
  return html`<li class=${finding.severity}><${Icon} name=${signs[finding.severity]} />
    <div><p><b>${finding.name}</b>, ${says[finding.severity]}: ${finding.what}${measured}</p>${finding.remedy && html`<div class="help"><${Remedy} text=${finding.remedy} session=${session} /></div>`}</div></li>`;
}

function Ready({ member }) {
  const replayed = member.replayed > 0 && `, ${member.replayed === 1 ? "1 command" : `${member.replayed} commands`} replayed to the same records`;
  return html`<li class="good"><${Icon} name="check" /><div><p><b>ready</b></p>${member.took && html`<p>Trial run of ${member.took}${replayed}.</p>`}</div></li>`;
}
