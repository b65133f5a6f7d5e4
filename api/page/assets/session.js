// The login session. The token is kept for this tab only, until the tab is closed.
import { Client } from "./client.js";

const place = "theseus.session";
const ranks = ["viewer", "operator", "admin"];

export class Session {
  #ended; // called once, with the reason unless the user logged out

  constructor(kept, ended) {
    Object.assign(this, kept); // user, role and token
    this.granted = this.role; // the token's role
    this.#ended = ended;
    this.client = new Client(`Bearer ${this.token}`, () => this.#end("Your session has expired: log in again."));
  }

  #end(why) {
    if (!this.#ended) return; // earlier requests may still be in flight
    sessionStorage.removeItem(place);
    this.#ended(why);
    this.#ended = null;
  }

  // logOut also revokes the token.
  async logOut() {
    const path = `users/${encodeURIComponent(this.user)}/tokens/current`;
    await this.client.ask(path, { method: "DELETE", signal: AbortSignal.timeout(5000) }).then(
      () => this.#end(),
      (error) => this.#end(`This tab has forgotten your login, but the cluster has not (${error.message}): there it ends eight hours after you logged in.`),
    );
  }

  // follow takes over the user's present role. A token never has a higher role than at the login.
  follow(role) {
    this.promoted = ranks.indexOf(role) > ranks.indexOf(this.granted) && role;
    this.role = this.promoted ? this.granted : role;
  }

  // may reports whether the user has at least this role. The members enforce roles; this
  // only hides actions that they would refuse.
  may(role) {
    return ranks.indexOf(this.role) >= ranks.indexOf(role);
  }
}

// logIn exchanges a password for a token.
export async function logIn(user, password) {
  const name = encodeURIComponent(user);
  const client = new Client(`Basic ${base64(`${user}:${password}`)}`);
  const { Token } = await client.get(`users/${name}/token`);
  const { Roles } = await client.get(`users/${name}`);
  sessionStorage.setItem(place, JSON.stringify({ user, role: Roles[0], token: Token }));
}

// resume returns this tab's session, or null.
export function resume(ended) {
  const kept = JSON.parse(sessionStorage.getItem(place));
  return kept && new Session(kept, ended);
}

function base64(text) {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)));
}
