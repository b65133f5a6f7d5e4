// A host's maintenance, and the buttons that begin and end it.
import { confirming, stateOf } from "../confirm.js";
import { pathOf } from "../hosts.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { useRead } from "../read.js";
import { Act } from "./act.js";
import { Prose } from "./prose.js";

const steps = { entering: "must not go yet: enters maintenance", entered: "may go: in maintenance", exiting: "exits maintenance" };

export function Maintenance({ maintenance: { Step, By, Since, Reason, Why, Stop } }) {
  return html`<p><b>${steps[Step] ?? Step}</b> by ${By} since <${Moment} at=${Since} />${Stop && Step === "entered" && ", services stopped"}: ${Reason}</p>
    ${Why && html`<p class="work">waits: <${Prose} text=${Why} /></p>`}`;
}

// Absence shows the maintenance of a member that does not answer, if it has one.
export function Absence({ name, session }) {
  const { data, problem } = useRead(session, pathOf(name, "maintenance"), 10000);
  return data && !problem && html`<div class="work"><${Maintenance} maintenance=${data} /></div>`;
}

// Enter lets the operator accept the other hosts that are down.
export function Enter({ name, down, session, done }) {
  const run = (form) => session.client.send("PUT", pathOf(name, "maintenance"),
    { reason: form.get("reason"), stop: form.has("stop"), beside: form.has("beside"),
      exclude: form.getAll("exclude"), "ignore-quorum": form.has("ignore-quorum") }).then(done);
  return html`<${Act} label="Take ${name} out" title="Begin the maintenance of ${name}?" run=${run}>
    <p>It waits until every service can spare ${name}, drains it, and hands over what it leads. Touch the host only once the list says that it may go.</p>
    <fieldset>
      <label>Reason, which others see<input name="reason" required maxlength="500" autocomplete="off" /></label>
      <label class="accept"><input type="checkbox" name="stop" />Stop its services too</label>
      <label class="accept"><input type="checkbox" name="beside" />Wait only for its own groups, while other hosts may be out</label>
      ${down.map((other) => html`<label class="accept" key=${other}><input type="checkbox" name="exclude" value=${other} />Accept that ${other} is down</label>`)}
      <label class="accept"><input type="checkbox" name="ignore-quorum" />Accept it even if the cluster cannot write while ${name} is down</label>
    </fieldset>
  <//>`;
}

export function Exit({ name, maintenance, session, done }) {
  const shown = confirming(stateOf("host", name, maintenance.ID));
  const run = () => session.client.send("DELETE", pathOf(name, "maintenance"), undefined, shown).then(done);
  return html`<${Act} label="Put ${name} back" title="End the maintenance of ${name}?" run=${run}>
    <p>${maintenance.By} began it: ${maintenance.Reason}</p><p>The host starts its services, and is back in service once it is healthy.</p>
  <//>`;
}

export function GiveUp({ name, inTurn, state, session, done }) {
  const run = () => session.client.send("POST", pathOf(name, "give-up"), undefined, confirming(state)).then(done);
  return html`<${Act} label="Give up ${name}" title="Stop waiting for ${name}?" danger run=${run}>
    <p>${inTurn ? "Its turn ends, and the run fails." : "Its maintenance ends without a health check."} Until it is healthy, the host counts as down. <b>It cannot be undone.</b></p>
  <//>`;
}
