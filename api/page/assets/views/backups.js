import { html } from "../html.js";
import { Moment, size } from "../moment.js";
import { Act } from "../parts/act.js";
import { List } from "../parts/list.js";
import { Schedule } from "../parts/schedule.js";
import { useRead } from "../read.js";
import { save } from "../save.js";

export function Backups({ session }) {
  const backups = useRead(session, "backups", 10000);
  const path = (backup) => `backups/${encodeURIComponent(backup.name)}`;
  const download = async (backup) => save(backup.name, [await (await session.client.ask(path(backup))).blob()]);
  const columns = [
    ["Made", (backup) => html`<${Moment} at=${backup.made} /><br /><small>${backup.name}</small>`],
    ["On", (backup) => (backup.copies ?? []).join(", ")],
    ["Version", (backup) => backup.version, "wide"],
    ["Size", (backup) => size(backup.size), "wide"],
    ["Reason", (backup) => backup.reason || `asked by ${backup.by}`, "wide"],
    ["", (backup) => session.may("admin") && html`<button onClick=${() => download(backup)}>Download</button>
      <${Act} label="Delete" title="Delete ${backup.name}?" danger run=${() => session.client.send("DELETE", path(backup)).then(backups.again)}><p>It cannot be restored after that.</p><//>`],
  ];
  const { silent = [], errors = {} } = backups.data ?? {};
  const missing = silent.map((name) => (errors[name] ? `${name} cannot list its backups (${errors[name]})` : `${name} did not answer`));
  return html`<${List} title="Backups" note=${silent.length ? `${missing.join(", ")}: there may be more.` : "Backups of the cluster's records, on all members."} above=${html`<${Schedule} session=${session} newest=${backups.data?.backups?.[0]} />`} read=${backups} rows=${backups.data?.backups} columns=${columns} empty="No backups. One is created before each minor or major upgrade.">
    ${session.may("operator") && html`<${Act} label="Back up now" title="Back up the records?" run=${() => session.client.send("POST", "backups", {}).then(backups.again)}><p>Two members keep the file. Nothing else changes.</p><//>`}
  <//>`;
}
