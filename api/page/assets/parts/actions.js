// A button for each available action, with its consequence.
import { actionsOf } from "../actions.js";
import { confirming } from "../confirm.js";
import { useDesk } from "../desk.js";
import { HostRun } from "../dialogs/host_run.js";
import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { namesOf, naming, ofService, packagelessName } from "../services.js";
import { Icon } from "./icon.js";
import { Question } from "./question.js";
import { StartOptions, optionsIn } from "./start.js";

// An upgrade is started only beside its package and findings. With start "here" they are on the page,
// with "pending" they are still loading, and with "elsewhere" the button opens the view that has them.
export function Actions({ upgrade, session, report, start }) {
  const [asked, ask] = useState(null);
  const { open, dialog } = useDesk(session);
  const offline = upgrade.hosts && upgrade.status === "staged"; // it starts after its dry run
  const actions = session.may("operator") ? actionsOf(upgrade).filter(({ id }) => id !== "start" || (start !== "pending" && !offline)) : [];
  if (actions.length === 0 && !asked) return null;
  const run = (form) => {
    const { method, path, body, options, archive, state } = asked;
    const headers = { ...naming(archive), ...confirming(state) };
    return session.client.send(method, path.replace("/api/v3/", ""), options ? { ...body, ...optionsIn(form) } : body, headers);
  };
  return html`<section class="actions" aria-label="Actions">
    ${offline && html`<button class="action main" onClick=${() => open(HostRun, { noun: "patch", archive: upgrade.archive })}><b>Plan the offline patch</b><span>Shows what each host would install. The patch is started from there.</span></button>`}
    ${dialog}
    ${actions.map((action) => action.id === "start" && start === "elsewhere" && !packagelessName(upgrade) ? html`<${Review} key="review" upgrade=${upgrade} main=${action.main} />` : html`<button key=${action.id} class="action ${action.main ? "main" : ""} ${action.danger ? "danger" : ""}" onClick=${() => ask(action)}>
      <b>${action.title}</b><span>${action.text}</span><${Undo} action=${action} />
    </button>`)}
    ${asked && html`<${Question} title=${`${asked.title}?`} confirm=${asked.title} danger=${asked.danger} run=${run} close=${() => ask(null)}>
      <p>${asked.text}</p><p><${Undo} action=${asked} /></p>
      ${asked.options && html`<${StartOptions} report=${report} upgrade=${upgrade} />`}
    <//>`}
  </section>`;
}

export const openUpgradeView = () => location.assign("#/upgrade");

// linkTo returns the address of the view that shows an upgrade. Several upgrades of services may be open.
export const linkTo = (upgrade) => (ofService(upgrade) ? `#/upgrade/${upgrade.id}` : "#/upgrade");

const Review = ({ upgrade, main }) => html`<button class="action ${main ? "main" : ""}" onClick=${() => location.assign(linkTo(upgrade))}>
  <b>Review ${namesOf(upgrade).of}${namesOf(upgrade).to}</b><span>Opens the package with its signer and notes. The upgrade is started from there.</span>
</button>`;

function Undo({ action }) {
  const until = action.until && html`Possible until <${Moment} at=${action.until} />. `;
  return action.undo ? html`<em><${Icon} name="undo" /><span>${until}Undo: ${action.undo}</span></em>` : html`<em><${Icon} name="final" /><span>${until}Cannot be undone</span></em>`;
}
