// The cluster as it was at any line of a transcript.
import { inHostRun } from "../hosts.js";
import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { Hull } from "./hull.js";
import { Prose } from "./prose.js";

// Replay takes a past upgrade, and the lines of its transcript as data.
export function Replay({ past, lines }) {
  const last = lines.length - 1;
  const [chosen, choose] = useState(last);
  const line = lines[Math.min(chosen, last)];
  const back = lines.slice(0, chosen + 1).some(({ phase }) => phase === "reverting");
  const members = membersAt(past, line, back);
  const through = members.filter((member) => ["done", "skipped"].includes(member.step)).length;
  const upgrade = { restart: past.restart, "from-version": past.from, "to-version": past.to, progress: (100 * through) / members.length, "roll-back": back && "asked" };
  return html`<div class="replay">
    <${Hull} seen=${{ upgrade }} members=${members} past />
    <input type="range" min="0" max=${last} value=${chosen} aria-label="Line of the transcript" aria-valuetext=${line.text} onInput=${(event) => choose(+event.target.value)} />
    <p><${Moment} at=${line.at} /> <${Prose} text=${line.text} /></p>
  </div>`;
}

// membersAt returns each member's last step at a transcript line. In a rollback a member
// runs the previous version from the start of its probation.
function membersAt(past, line, back) {
  const upgraded = back ? ["claimed", "draining", "leaving", "done"] : ["probation", "done"];
  return past.members.map((member) => {
    const step = member.steps.findLast((one) => new Date(one.began) <= new Date(line.at))?.step ?? "waiting";
    const to = past.passes?.find((pass) => pass.service === member.service).to ?? past.to;
    const role = member.name === line.leader ? "leader" : "member";
    if (past.hosts) return inHostRun({ ...member, role, step });
    return { id: `${member.id} ${member.service}`, name: past.passes?.length > 1 ? `${member.name} ${member.service}` : member.name, service: member.service, role, step, version: upgraded.includes(step) ? to : member.from };
  });
}
