import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { List } from "../parts/list.js";
import { Prose } from "../parts/prose.js";
import { useRead } from "../read.js";

const size = 50; // entries per page
const classes = { upgrade: "upgrades", admin: "members and users", work: "jobs, backups and leadership", data: "data", login: "logins", refused: "what was refused" };

export function Audit({ session }) {
  const [before, setBefore] = useState([]); // where each page after the first begins
  const [only, setOnly] = useState("");
  const acts = useRead(session, `audit?limit=${size}${only && `&class=${only}`}${before.length ? `&before=${before.at(-1)}` : ""}`, 5000);
  const show = (event) => {
    setBefore([]);
    setOnly(event.target.value);
  };
  const columns = [
    ["When", (act) => html`<${Moment} at=${act.at} />`],
    ["Who", (act) => act.by],
    ["What", (act) => html`<${Prose} text=${act.what} />`],
    ["From", (act) => act.from, "wide"],
    ["Through", (act) => act.through, "wide"],
  ];
  return html`<${List} title="Audit" note="Who changed what, newest first." read=${acts} rows=${acts.data} columns=${columns} empty="No more entries.">
    <select aria-label="Show" onChange=${show}><option value="">everything</option>${Object.entries(classes).map(([name, text]) => html`<option key=${name} value=${name}>${text}</option>`)}</select>
    <button disabled=${before.length === 0} onClick=${() => setBefore(before.slice(0, -1))}>Newer</button>
    <button disabled=${(acts.data?.length ?? 0) < size} onClick=${() => setBefore([...before, acts.data.at(-1).index])}>Older</button>
  <//>`;
}
