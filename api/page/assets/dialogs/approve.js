// The approval of a patch's updates.
import { counted, shortID } from "../hosts.js";
import { html } from "../html.js";
import { Prose } from "../parts/prose.js";
import { Pending, Question } from "../parts/question.js";
import { useOnce } from "../read.js";
import { sentence } from "../updates.js";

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
      if (error.status !== 409) throw error;
      again();
      const now = await desk.session.client.get(path).catch(() => list);
      if (now.digest === list.digest) throw error;
      throw new Error("The list has changed since it was shown, so nothing was approved. This is the new one.");
    }
  };
  const untried = list.updates.filter(({ bake }) => bake === "untried");
  const verb = endsBake ? "End the bake" : `Approve ${counted(list.updates.length, "update")}`;
  return html`<${Question} title="${verb} of ${patch}?" confirm=${verb} danger=${endsBake} run=${approve} close=${close}>
    <p>This covers exactly these versions. To keep one of them out, withhold it first.</p>
    <div class="host-plan approval">
      ${list["relies-on"] && html`<p><${Prose} text=${sentence(list["relies-on"])} /></p>`}
      ${untried.length > 0 && html`<p class="caution">No first host has run ${untried.map(({ source }) => source).join(", ")}.</p>`}
      <div class="scrolls" tabindex="0" role="group" aria-label="Updates"><table>
        <thead><tr><th>Update</th><th>Version</th><th>Bake</th><th>Superseded</th><th>CVEs</th><th>Restarts</th><th>For</th></tr></thead>
        <tbody>${list.updates.map((update, i) => html`<${Row} key=${i} update=${update} />`)}</tbody>
      </table></div>
      ${list.reboots && html`<p>These hosts will reboot: ${list.reboots.join(", ")}.</p>`}
    </div>
    ${!endsBake && html`<fieldset>
      <label class="accept"><input type="checkbox" name="now" />Also waive any bake that these versions have left</label>
    </fieldset>`}
  <//>`;
}

const bakes = { untried: "never ran", unproven: "not passed" };

// Row shortens nothing. A long list of CVEs is folded.
function Row({ update }) {
  const { bake, cves = [], restarts = [], from = ["new"] } = update;
  const ids = partlyKnown(cves, !update["cves-unknown"], "none named");
  const word = update.state === "unapproved" ? "to approve" : update.word;
  return html`<tr>
    <td data-title="Update" title=${update.packages.join(", ")}><b>${update.source}</b>${update.security && html` <small>security</small>`}</td>
    <td data-title="Version">${from.join(", ")} → ${update.version}</td>
    <td data-title="Bake" title=${update.shown}>${bake === "baked" ? bake : html`<b>${bakes[bake] ?? bake}</b>`}<br />
      <small>${update["approved-by"] ? `approved by ${update["approved-by"]}` : word}</small></td>
    <td data-title="Superseded">${update["superseded-by"] ? html`<b>by ${update["superseded-by"]}</b>` : update.superseded}</td>
    <td data-title="CVEs" title=${update["cves-unknown"]}>${cves.length > 3 ? html`<details><summary>${cves.length} ids</summary>${ids}</details>` : ids}</td>
    <td data-title="Restarts">${partlyKnown(update.reboot ? ["the host", ...restarts] : restarts, !update["restarts-unknown"], "nothing")}</td>
    <td data-title="For">${update.hosts.length > 3 ? html`<details><summary>${update.hosts.length} hosts</summary>${update.hosts.join(", ")}</details>`
      : update.hosts.join(", ")}</td>
  </tr>`;
}

// partlyKnown joins a list. It returns none only for one that is known to be empty.
function partlyKnown(items, whole, none) {
  if (whole) return items.join(", ") || none;
  return items.length > 0 ? `${items.join(", ")}, more unknown` : "unknown";
}
