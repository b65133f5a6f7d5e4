// Who is logged in. A token is kept for this tab only, and only until the tab is closed.
import { Client } from "./client.js";

const place = "theseus.session";
const ranks = ["viewer", "operator", "admin"];

export class Session {
  #ended; // called once, with why if it was not the user

  constructor(kept, ended) {
    Object.assign(this, kept); // user, role and token
    this.#ended = ended;
    this.client = new Client(`Bearer ${this.token}`, () => this.#end("Your session has expired: log in again."));
  }

  #end(why) {
    if (!this.#ended) return; // requests of before are still answered
    sessionStorage.removeItem(place);
    this.#ended(why);
    this.#ended = null;
  }

  // logOut has the cluster forget the token, too.
  async logOut() {
    const path = `users/${encodeURIComponent(this.user)}/tokens/current`;
    await this.client.ask(path, { method: "DELETE", signal: AbortSignal.timeout(5000) }).then(
      () => this.#end(),
      (error) => this.#end(`This tab has forgotten your login, but the cluster has not (${error.message}): there it ends eight hours after you logged in.`),
    );
  }

  // may reports whether the role of the user is at least this one. The members decide: this
  // only leaves out what they would refuse.
  may(role) {
    return ranks.indexOf(this.role) >= ranks.indexOf(role);
  }
}

// logIn has a member give out a token for a password.
export async function logIn(user, password) {
  const name = encodeURIComponent(user);
  const client = new Client(`Basic ${base64(`${user}:${password}`)}`);
  const { Token } = await client.get(`users/${name}/token`);
  const { Roles } = await client.get(`users/${name}`);
  sessionStorage.setItem(place, JSON.stringify({ user, role: Roles[0], token: Token }));
}

// resume is the session of this tab, or null.
export function resume(ended) {
  const kept = JSON.parse(sessionStorage.getItem(place));
  return kept && new Session(kept, ended);
}

function base64(text) {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)));
}
