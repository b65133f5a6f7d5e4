// The one open dialog of a view. It belongs to the view, so that it outlasts the row or the call whose button has opened it.
import { html, useState } from "./html.js";
import { Prose } from "./parts/prose.js";
import { Question } from "./parts/question.js";
import { sentence } from "./updates.js";

// Outcome takes the place of a dialog whose write has ended a guard, or has set a schedule with a bake.
const Outcome = ({ warnings = [], reliesOn, close }) => html`<${Question} title=${warnings.length > 0 ? "Done, with a warning" : "Done"} close=${close}>
  ${warnings.map((text) => html`<p class="caution" role="alert" key=${text}><${Prose} text=${text} /></p>`)}
  ${reliesOn && html`<p role="status"><${Prose} text=${sentence(reliesOn)} /></p>`}
<//>`;

// useDesk returns what buttons and dialogs share. changes counts the writes, so that a view can read again after each.
export function useDesk(session) {
  const [shown, show] = useState(null);
  const [changes, setChanges] = useState(0);
  const changed = () => setChanges((count) => count + 1);
  const open = (Dialog, props) => show({ Dialog, props, key: Symbol() });
  const warn = (warnings, reliesOn) => (warnings?.length > 0 || reliesOn) && open(Outcome, { warnings, reliesOn });
  const send = async (...request) => {
    const answer = await session.client.send(...request).finally(changed);
    warn(answer?.warnings);
    return answer;
  };
  const close = () => show((now) => (now === shown ? null : now)); // a late answer must not close the next dialog
  const desk = { session, changes, changed, send, open, warn };
  return { ...desk, dialog: shown && html`<${shown.Dialog} key=${shown.key} ...${shown.props} desk=${desk} close=${close} />` };
}

// Open is a button that opens a dialog with its other properties. It is hidden from a user who lacks the role. of tells a screen
// reader which row it belongs to.
export function Open({ desk, label, of, look, role = "operator", dialog, ...props }) {
  const open = () => desk.open(dialog, { label, ...props });
  return desk.session.may(role) && html`<button class=${look} aria-label=${of && `${label} ${of}`} onClick=${open}>${label}</button>`;
}
