import { membersOf, shortly } from "../cluster.js";
import { useDesk } from "../desk.js";
import { html, useState } from "../html.js";
import { Moment } from "../moment.js";
import { Act } from "../parts/act.js";
import { Icon } from "../parts/icon.js";
import { List } from "../parts/list.js";
import { save } from "../save.js";

export function Members({ seen, session }) {
  const [token, setToken] = useState(null);
  const { client } = session;
  const desk = useDesk(session);
  const columns = [
    ["Name", (member) => html`<b>${member.name}</b><br /><small>Theseus ${member.role}${member.voter ? "" : ", no voter"}</small>`],
    ["State", (member) => html`<${Icon} name=${member.offline ? "cross" : "check"} />${member.offline ? "does not answer" : "answers"}${member.trouble && html`<br /><small>${member.trouble}</small>`}`],
    ["Runs", (member) => html`${member.version}<br /><small>${member.platform}, <code title=${member.image}>${shortly(member.image)}</code></small>`, "wide"],
    ["Address", (member) => html`<a href=${member.api}>${member.api}</a>`, "wide"],
    ["", (member) => html`
      ${session.may("operator") && member.voter && member.role !== "leader" && html`<${Act} label="Make leader" title="Hand leadership to ${member.name}?" run=${() => client.send("POST", "system/consensus/transfer", { to: member.id })}><p>Writes wait until it leads, usually less than a second.</p><//>`}
      ${session.may("admin") && html`<${Act} label="Remove" title="Remove ${member.name} from the cluster?" danger run=${() => desk.send("DELETE", `system/consensus/node/${member.id}`)}><p>To join again it needs an empty data directory and a join token.</p><//>`}`],
  ];
  const invite = async () => setToken(await client.send("POST", "system/consensus/tokens", {}));
  const bundle = async () => save("theseus-support.tar.gz", [await (await client.ask("system/support-bundle")).blob()]);
  return html`<${List} title="Members" note="All members of the cluster." read=${{}} rows=${membersOf(seen)} columns=${columns}>
      ${session.may("operator") && html`<${Act} label="Support bundle" title="Download a support bundle?" run=${bundle}><p>It holds the cluster's state, and each member's settings and recent log. Secrets are left out or masked; names and addresses are not. It can take 20 seconds.</p><//>`}
      ${session.may("admin") && html`<${Act} label="Invite a member" title="Make a join token?" run=${invite}><p>Anyone with the token can join the cluster within an hour.</p><//>`}
    <//>
    ${desk.dialog}
    ${token && html`<p class="note" role="status">Start the new member with <code>--join ${seen.peers[0].ApiUrl} --join-token ${token.Token}</code> before <${Moment} at=${token.Expires} />. The token is shown only once.</p>`}`;
}
