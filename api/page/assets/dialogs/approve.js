// The approval of a patch's updates.
import { counted, few, shortID } from "../hosts.js";
import { html } from "../html.js";
import { Pending, Question } from "../parts/question.js";
import { useOnce } from "../read.js";
import { stateOf } from "../updates.js";

// Approve sends the digest of the list that it shows. That list is read again only after a refusal, never under the reader's eyes.
// With waives it ends the bake of a list that is approved already.
export function Approve({ desk, close, run, waives }) {
  const path = `runs/${run}/approval`;
  const { data: list, problem, again } = useOnce(desk.session, path);
  const patch = `the patch ${shortID(run)}`;
  const lack = problem ?? (list?.updates.length === 0 && "It has downloaded no update that the other hosts still lack.");
  if (!list || lack) return html`<${Pending} title="The updates of ${patch}" problem=${lack} close=${close} />`;
  const endsBake = !list.required || Boolean(waives && list.updates.every((update) => update["approved-by"]));
  const approve = async (form) => {
    try {
      await desk.send("POST", path, { digest: list.digest, now: form.has("now") || endsBake });
    } catch (error) {
      if (error.status === 409) again();
      throw error;
    }
  };
  const verb = endsBake ? "End the bake" : `Approve ${counted(list.updates.length, "update")}`;
  return html`<${Question} title="${verb} of ${patch}?" confirm=${verb} danger=${endsBake} run=${approve} close=${close}>
    <p>This covers exactly these versions. To keep one of them out, withhold it first.</p>
    <div class="host-plan"><div class="scrolls" tabindex="0" role="group" aria-label="Updates"><table>
      <thead><tr><th>Update</th><th>Version</th><th>State</th><th>For</th></tr></thead>
      <tbody>${list.updates.map((update, i) => html`<tr key=${i}>
        <td title=${update.packages.join(", ")}><b>${update.source}</b>${update.security && html` <small>security</small>`}</td>
        <td>${update.version}</td>
        <td title=${update.why}>${stateOf(update).title}${update["approved-by"] && `, approved by ${update["approved-by"]}`}</td>
        <td title=${update.hosts.join(", ")}>${few(update.hosts)}</td>
      </tr>`)}</tbody>
    </table></div></div>
    ${!endsBake && html`<fieldset>
      <label class="accept"><input type="checkbox" name="now" />Also waive any bake that these versions have left</label>
    </fieldset>`}
  <//>`;
}
