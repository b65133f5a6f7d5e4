import { confirming, stateOf } from "../confirm.js";
import { html } from "../html.js";
import { Act } from "../parts/act.js";
import { List } from "../parts/list.js";
import { useRead } from "../read.js";

const roles = ["viewer", "operator", "admin"];

export function Users({ seen, session }) {
  const users = useRead(session, "users", 30000, seen.news.users);
  const { client } = session;
  const path = (user) => `users/${encodeURIComponent(user.Name)}`;
  const create = (form) => client.send("POST", "users", { Name: form.get("name"), Roles: [form.get("role")], Password: form.get("password") }).then(users.again);
  const change = (method, user, body) =>
    client.send(method, path(user), body, confirming(stateOf("user", user.Name, user.Roles[0]))).then(users.again);
  const columns = [
    ["Name", (user) => html`<b>${user.Name}</b>`],
    ["Role", (user) => user.Roles.join(", ")],
    ["", (user) => html`
      <${Act} label="Change role" title="Give ${user.Name} another role?" run=${(form) => change("PUT", user, { Name: user.Name, Roles: [form.get("role")] })}><${Role} role=${user.Roles[0]} /><//>
      <${Act} label="Set password" title="Set the password of ${user.Name}?" run=${(form) => client.send("PUT", `${path(user)}/password`, { Password: form.get("password") })}><p>All of the user's tokens and dashboard sessions are revoked.</p><${Password} /><//>
      <${Act} label="Delete" title="Delete ${user.Name}?" danger run=${() => change("DELETE", user)}><p>The user's tokens are revoked too.</p><//>`],
  ];
  return html`<${List} title="Users" note="Viewers can read, operators can upgrade, and admins can manage users and members." read=${users} rows=${users.data} columns=${columns}>
    <${Act} label="Add a user" title="Add a user" run=${create}><fieldset><label>Name<input name="name" required autocomplete="off" /></label><${Role} role="viewer" /><${Password} /></fieldset><//>
  <//>`;
}

const Role = ({ role }) => html`<label>Role<select name="role">${roles.map((one) => html`<option key=${one} selected=${one === role}>${one}</option>`)}</select></label>`;

const Password = () => html`<label>Password<input name="password" type="password" required minlength="8" autocomplete="new-password" /></label>`;
