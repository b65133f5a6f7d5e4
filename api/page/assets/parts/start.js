// The options for starting an upgrade.
import { html } from "../html.js";
import { zone } from "../moment.js";
import { ofService } from "../services.js";
import { typedWindow } from "../windows.js";

// StartOptions lets the operator accept a check's soft findings, by name.
export function StartOptions({ report, upgrade }) {
  const unit = ofService(upgrade) ? "host" : "member";
  const found = [...(report?.findings ?? []), ...(report?.members ?? []).flatMap((member) => member.findings)];
  const soft = [...new Map(found.filter((finding) => finding.severity === "soft").map((finding) => [finding.name, finding])).values()];
  return html`<fieldset>
    ${soft.map((finding) => html`<label class="accept" key=${finding.name}><input type="checkbox" name="ignore" value=${finding.name} />Accept <b>${finding.name}</b>: ${finding.what}</label>`)}
    ${ofService(upgrade) && html`<${On} />`}
    <${End} upgrade=${upgrade} unit=${unit} />
    <label>If a ${unit} fails<select name="onFailure">
      <option value="halt">${reverts(upgrade) ? `revert that ${unit}, and stop` : "stop"}</option>
      ${reverts(upgrade) && html`<option value="rollback">revert every ${unit}</option>`}
    </select></label>
    <label>Each ${unit} has to stay healthy on the new version for<input name="probation" placeholder="10s" pattern="([0-9]+(h|m|s|ms))+" /></label>
    <label>Start later, at<input type="datetime-local" name="at" /></label>
    <label>Upgrade ${unit}s only in this window, such as Mon-Fri 22:00-04:00; in ${zone} if it names no zone
      <input name="window" placeholder="any time" /></label>
  </fieldset>`;
}

export const On = () => html`<label>Only the hosts with these labels or names, such as env=staging
  <input name="on" placeholder="all" /></label>`;

// reverts reports whether a failure can be reverted at all.
const reverts = (upgrade) => !ofService(upgrade) || (upgrade["rollback-possible"] && upgrade.passes[0].rollback !== "never");

// End asks for the soak or the hold, which come before a point of no return if there is one.
function End({ upgrade, unit }) {
  if (!reverts(upgrade)) return null;
  const point = upgrade["point-of-no-return"];
  return html`<label>${point ? "Before the point of no return" : `When every ${unit} is done`}<select name="end">
    <option value="">soak for 30 minutes, then ${point ? "pass it" : "complete"}</option>
    <option value="hold">wait until somebody ${point ? "approves" : "completes it"}</option>
    <option value="0s">${point ? "pass it" : "complete"} at once: no rollback after that</option>
  </select></label>`;
}

// optionsIn returns the run options in a form.
export function optionsIn(form) {
  const options = {};
  const [at, end, ignore] = [form.get("at"), form.get("end"), form.getAll("ignore")];
  for (const name of ["onFailure", "probation", "window", "on"]) {
    if (form.get(name)) options[name] = form.get(name);
  }
  if (options.window) options.window = typedWindow(options.window);
  if (at) options.at = new Date(at).toISOString();
  if (end === "hold") options.hold = true;
  else if (end) options.soak = end;
  if (ignore.length) options.ignore = ignore;
  return options;
}
