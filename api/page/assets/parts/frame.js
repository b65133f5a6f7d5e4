// The frame around every view: navigation, the user, and the connection state.
import { useFocusFallback } from "../focus.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";

export function Frame({ session, seen, views, at, children }) {
  const main = useFocusFallback();
  const tabs = [...Map.groupBy(views, (view) => view.group ?? view.title)];
  return html`
    <a class="skip" href="#main">Skip to the content</a>
    <header class="top">
      <a class="brand" href="#/now"><img src="page/logo.svg" alt="" width="27" height="18" />theseus</a>
      <nav aria-label="Views">${tabs.map(([title, [first]]) => html`<${Tab} key=${title} title=${title} view=${first} current=${first.group ? first.group === at.group && "true" : first === at && "page"} />`)}</nav>
      <${Link} seen=${seen} />
      <span class="user">${session.user} · ${session.role}</span>
      <button class="quiet" onClick=${() => session.logOut()}>Log out</button>
    </header>
    ${tabs.filter(([, [first]]) => first.group).map(([title, group]) => html`<nav key=${title} class="group" aria-label=${title} hidden=${title !== at.group}>
      ${group.map((view) => html`<${Tab} key=${view.name} title=${view.title} view=${view} current=${view === at && "page"} />`)}
    </nav>`)}
    ${seen.lost && seen.peers && html`<${Lost} seen=${seen} />`}
    ${seen.served !== seen.info?.version && seen.upgrade?.status !== "working" && html`<p class="notice" role="status">This page is of ${seen.served}, and ${seen.info.server_hostname} runs ${seen.info.version}. <button onClick=${() => location.reload()}>Reload it</button></p>`}
    ${session.promoted && html`<p class="notice" role="status">Your role is now ${session.promoted}. Log in again to use it.</p>`}
    <main id="main" ref=${main} tabindex="-1">${children}</main>`;
}

const Tab = ({ title, view, current }) => html`<a href=${`#/${view.name}`} aria-current=${current || undefined}>${title}</a>`;

function Link({ seen }) {
  const name = seen.info?.server_hostname;
  const [state, text] = seen.lost ? ["lost", name ? `waiting for ${name}` : "waiting"] : ["live", name ? `live, through ${name}${seen.before ? ` (before: ${seen.before})` : ""}` : "connecting"];
  return html`<span class="link ${state}" role="status">${text}</span>`;
}

// Lost shows how stale the page is. It cannot switch members: each has its own address and login.
function Lost({ seen }) {
  const others = seen.peers.filter((peer) => peer.ConsensusID !== seen.info.local_id && !peer.Offline);
  return html`<p class="lost" role="status">
    <b>${seen.info.server_hostname} does not answer</b>${seen.lost.why && `: ${seen.lost.why}`}. This is the state of <${Moment} at=${seen.lost.since} />; it is updated as soon as the member is back.
    ${others.length > 0 && html` Or continue through ${others.map((peer, i) => html`${i > 0 && ", "}<a key=${peer.Name} href=${peer.ApiUrl}>${peer.Name}</a>`)}.`}
  </p>`;
}
