// The sources of alerts, with their last answers. Labels come from outside, and are shown as they are.
import { Open } from "../desk.js";
import { TestAlerts } from "../dialogs/test_alerts.js";
import { counted } from "../hosts.js";
import { html } from "../html.js";
import { Moment } from "../moment.js";
import { Icon } from "./icon.js";
import { Panel } from "./panel.js";
import { Some } from "./some.js";
import { Unknown } from "./unknown.js";

export function Alerts({ read, desk }) {
  if (!read.problem && !read.data?.length) return null;
  return html`<${Panel} title="Alerts" aside=${html`<${Open} desk=${desk} label="Ask Prometheus now" look="small" dialog=${TestAlerts} />`}>
    <ul class="rows">${read.data?.map((source) => html`<${Source} key=${source.name} ...${source} />`)}</ul>
    <${Unknown} what="alerts" read=${read} />
  <//>`;
}

function Source({ name, query, on, firing, error }) {
  const rows = (firing ?? []).map(({ series, since }) => html`<li key=${series}>${series}
    ${since && html` <small>since <${Moment} at=${since} /></small>`}</li>`);
  const state = rows.length > 0 ? counted(rows.length, "alert") : "quiet";
  return html`<li><${Icon} name=${error || rows.length > 0 ? "warning" : "check"} /><div>
    <p><b>${name}</b> for ${on ?? "all hosts"}: ${error ? `unknown: ${error}` : state}</p>
    <p class="work">${query}</p>
    <${Some} items=${rows} most=${4} />
  </div></li>`;
}
