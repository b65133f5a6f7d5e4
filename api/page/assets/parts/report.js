// The button that saves the report on the hosts.
import { html } from "../html.js";
import { save } from "../save.js";
import { Act } from "./act.js";

export function Report({ session }) {
  const download = async (form) => {
    const query = new URLSearchParams([...form].filter(([, value]) => value.trim()));
    const response = await session.client.ask(`hosts/report?${query}`);
    save(`patch-report.${form.get("format")}`, [await response.blob()]);
  };
  return html`<${Act} label="Save a report" title="What is pending, and what has changed" run=${download}>
    <label>Changes since<input name="since" defaultValue="30d" /></label>
    <label>Until<input name="until" placeholder="now" /></label>
    <label>Hosts<input name="on" placeholder="all, or such as env=production" /></label>
    <label>Only the fix of<input name="cve" placeholder="a CVE id" /></label>
    <label>Format<select name="format"><option>html</option><option>csv</option><option>json</option></select></label>
  <//>`;
}
