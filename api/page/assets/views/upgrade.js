// The steps before an upgrade starts: upload, plan and findings.
import { html, useEffect, useState } from "../html.js";
import { Actions, openUpgradeView } from "../parts/actions.js";
import { Drop } from "../parts/drop.js";
import { Findings } from "../parts/findings.js";
import { Headline } from "../parts/headline.js";
import { Hull } from "../parts/hull.js";
import { Icon } from "../parts/icon.js";
import { Migrations } from "../parts/migrations.js";
import { Package } from "../parts/package.js";
import { Panel } from "../parts/panel.js";
import { Plan } from "../parts/plan.js";
import { Passes, Point } from "../parts/point.js";
import { Waiting } from "../parts/waiting.js";
import { useRead } from "../read.js";
import { naming, ofService, packagelessName, useSubject } from "../services.js";

// item is the ID of one of several upgrades. Without it, the view has the one of the tracking profile.
export const Upgrade = ({ item, ...props }) => (item ? html`<${Chosen} key=${item} id=${item} ...${props} />` : html`<${Shown} ...${props} />`);

function Chosen({ id, seen, uploads, ...props }) {
  const { data, problem, status } = useRead(props.session, `runs/${id}/status`, 1000, seen.upgrade);
  const hasLeft = status === 404 || data?.Params.past;
  useEffect(() => {
    if (hasLeft) openUpgradeView();
  }, [hasLeft]);
  const send = (file) => {
    openUpgradeView();
    uploads.send(file);
  };
  if (!data || hasLeft) return html`<p class="loading">${problem ?? "Waiting for the cluster…"}</p>`;
  return html`<${Shown} ...${props} seen=${{ ...seen, upgrade: data.Params }} uploads=${{ ...uploads, send }} />`;
}

function Shown({ seen, session, uploads }) {
  const { upgrade } = seen;
  const free = !upgrade || upgrade.completed;
  const { members } = useSubject(seen, session);
  const takesAnother = !free && ofService(upgrade) && !upgrade.restart;
  return html`
    <${Headline} seen=${seen} members=${members} session=${session} />
    <${Hull} seen=${seen} members=${members} />
    <${Migrations} seen=${seen} session=${session} />
    ${upgrade?.staging && html`<p class="note" role="status">${upgrade.staging}</p>`}
    ${(free || (packagelessName(upgrade) && upgrade.status !== "staged")) && session.may("operator") && html`<${Drop} ...${uploads} />`}
    ${free && !session.may("operator") && html`<p class="note">No upgrade is staged. An operator can stage one.</p>`}
    ${!free && packagelessName(upgrade) && html`<${Waiting} run=${upgrade} /><${Actions} upgrade=${upgrade} session=${session} start="here" />`}
    ${!free && !packagelessName(upgrade) && html`<${Staged} upgrade=${upgrade} session=${session} />`}
    ${takesAnother && session.may("operator") && html`<${Drop} ...${uploads} />`}`;
}

// Staged offers the start once the package and the findings are shown, or the reason why they cannot be.
function Staged({ upgrade, session }) {
  const read = useRead(session, "system/upgrade/package", 30000, upgrade.archive, naming(upgrade.archive));
  const made = read.data?.digest === upgrade.archive ? read.data : null; // ignore the previous package's result
  const prepared = usePrepared(session, upgrade);
  const staged = upgrade.status === "staged";
  const shown = (made || read.problem) && (!staged || prepared.report || prepared.problem);
  return html`
    <${Package} upgrade=${upgrade} made=${made} problem=${read.problem} />
    <${Passes} upgrade=${upgrade} /><${Point} upgrade=${upgrade} />
    ${staged && session.may("operator") && html`<${Check} ...${prepared} ofService=${ofService(upgrade)} session=${session} />`}
    ${(!staged || upgrade.scheduled) && html`<${Waiting} run=${upgrade} />`}
    <${Actions} upgrade=${upgrade} session=${session} report=${prepared.report} start=${shown ? "here" : "pending"} />
    ${prepared.plan?.steps && html`<${Panel} title="Plan"><${Plan} plan=${prepared.plan} upgrade=${upgrade} /><//>`}`;
}

// usePrepared fetches the plan and the check's findings, once for each staged package.
// The check runs the new version on every member.
function usePrepared(session, upgrade) {
  const [found, setFound] = useState({});
  const archive = upgrade?.status === "staged" ? upgrade.archive : null;
  const check = async () => {
    setFound((last) => ({ ...last, report: null, problem: null }));
    try {
      const report = await session.client.send("POST", "system/upgrade/check", undefined, naming(archive));
      setFound((last) => ({ ...last, report }));
    } catch (error) {
      setFound((last) => ({ ...last, problem: error.message }));
    }
  };
  useEffect(() => {
    setFound({});
    if (!archive) return;
    session.client.get("system/upgrade/plan", { headers: naming(archive) }).then((plan) => setFound((last) => ({ ...last, plan })), () => {});
    if (session.may("operator")) check();
  }, [archive]);
  return { ...found, check };
}

function Check({ report, problem, check, ofService, session }) {
  if (report) return html`<${Findings} report=${report} again=${check} session=${session} />`;
  return html`<section class="waiting" aria-label="Check"><${Icon} name=${problem ? "cross" : "clock"} />
    <p role="status">${problem ?? (ofService ? "Every host checks the package, with nothing stopped." : "Every member checks its host, and tests the new version on a copy of its records.")}</p>
    ${problem && html`<button onClick=${check}>Check again</button>`}</section>`;
}
