// The dashboard's root: the login, the open view and the cluster state.
import { html, render, useEffect, useErrorBoundary, useMemo, useState } from "./html.js";
import { Frame } from "./parts/frame.js";
import { useRead } from "./read.js";
import { resume } from "./session.js";
import { upload } from "./upload.js";
import { Api } from "./views/api.js";
import { Audit } from "./views/audit.js";
import { Backups } from "./views/backups.js";
import { Estate } from "./views/estate.js";
import { History } from "./views/history.js";
import { Hosts } from "./views/hosts.js";
import { Jobs } from "./views/jobs.js";
import { Login } from "./views/login.js";
import { Members } from "./views/members.js";
import { Notifications } from "./views/notifications.js";
import { AlwaysShip, Now } from "./views/now.js";
import { Profiles } from "./views/profiles.js";
import { Services } from "./views/services.js";
import { Upgrade } from "./views/upgrade.js";
import { Users } from "./views/users.js";
import { Watch } from "./watch.js";

// The views of a group share one tab, which opens the first of them.
const views = [
  { name: "now", title: "Now", View: Now },
  { name: "estate", title: "Estate", View: Estate },
  { name: "upgrade", title: "Upgrade", View: Upgrade },
  { name: "hosts", title: "Hosts", View: Hosts },
  { name: "services", title: "Services", View: Services },
  { name: "history", title: "History", View: History, oldLink: "#/story" },
  { name: "profiles", title: "Profiles", View: Profiles, group: "Data" },
  { name: "jobs", title: "Jobs", View: Jobs, group: "Data" },
  { name: "backups", title: "Backups", View: Backups, group: "Data" },
  { name: "members", title: "Members", View: Members, group: "Cluster" },
  { name: "ship", title: "Ship", View: AlwaysShip, group: "Cluster" },
  { name: "users", title: "Users", View: Users, group: "Cluster", role: "admin" },
  { name: "notifications", title: "Notify", View: Notifications, group: "Cluster" },
  { name: "audit", title: "Audit", View: Audit, group: "Cluster" },
  { name: "api", title: "API", View: Api, group: "Cluster" },
];

function App() {
  const [login, setLogin] = useState({ count: 0 }); // the current login, and why the previous one ended
  const ended = (notice) => setLogin((last) => ({ count: last.count + 1, notice }));
  const session = useMemo(() => resume(ended), [login.count]);
  if (!session) return html`<${Login} notice=${login.notice} entered=${() => setLogin({ count: login.count + 1 })} />`;
  return html`<${Dashboard} key=${login.count} session=${session} />`;
}

function Dashboard({ session }) {
  const [seen, setSeen] = useState({});
  useEffect(() => new Watch(session.client, setSeen).start(), [session]);
  const account = useRead(session, `users/${encodeURIComponent(session.user)}`, 10000, seen.news?.users).data;
  if (account) session.follow(account.Roles[0]);
  const uploads = useUploads(session.client);
  const { view: at, item } = useAddress();
  return html`<${Frame} session=${session} seen=${seen} views=${views.filter((view) => !view.role || session.may(view.role))} at=${at}>
    ${seen.peers && seen.upgrade !== undefined ? html`<${Safely} key=${at.name} view=${at} item=${item} seen=${seen} session=${session} uploads=${uploads} />` : html`<p class="loading">Waiting for the cluster…</p>`}
  <//>`;
}

// Safely renders a view, and keeps the other views usable if it throws: the member may have been
// upgraded since the page was loaded.
function Safely({ view, ...props }) {
  const [error] = useErrorBoundary();
  if (error) return html`<p class="loading" role="alert">This view cannot be shown (${error.message}). <button onClick=${() => location.reload()}>Reload the page</button></p>`;
  return html`<${view.View} ...${props} />`;
}

// useUploads uploads packages, and continues when the view changes.
function useUploads(client) {
  const [sending, setSending] = useState(null);
  const send = async (file) => {
    try {
      await upload(client, file, (sent) => setSending({ name: file.name, total: file.size, sent }));
      setSending(null);
    } catch (error) {
      setSending({ problems: error.messages ?? [error.message] });
    }
  };
  return { sending, send };
}

// addressed returns the view that the URL names, and the item after it: #/history/ID names a run.
function addressed() {
  const [, link, item] = location.hash.match(/^(#\/\w+)(?:\/([\w-]+))?$/) ?? [];
  return { view: views.find((view) => link && [`#/${view.name}`, view.oldLink].includes(link)) ?? views[0], item };
}

function useAddress() {
  const [address, setAddress] = useState(addressed);
  useEffect(() => {
    let { view } = addressed();
    const moved = () => {
      if (location.hash === "#main") return;
      const next = addressed();
      setAddress(next);
      if (next.view !== view) document.getElementById("main").focus(); // so that keyboard navigation continues there
      view = next.view;
    };
    addEventListener("hashchange", moved);
    setAddress(addressed()); // the links are shown before this runs
    return () => removeEventListener("hashchange", moved);
  }, []);
  useEffect(() => {
    document.title = `${address.view.title} · Theseus`;
  }, [address.view]);
  return address;
}

render(html`<${App} />`, document.getElementById("app"));
