// Requests to the API of the member that served the page.

// Refused is an answer of 400 and above: what the member says about it, for people, and what it is about.
export class Refused extends Error {
  constructor(status, messages, about) {
    super(messages.join("; "));
    Object.assign(this, { status, messages, about });
  }
}

// Unanswered is a request without an answer: the member restarts, or cannot be reached.
export class Unanswered extends Error {}

const root = "/api/v3/";

// Client asks in the name of one login. ended is called when that is not valid any more.
export class Client {
  constructor(authorization, ended = () => {}) {
    this.authorization = authorization;
    this.ended = ended;
  }

  // ask sends a request and returns the whole response. Cookies and the browser's own
  // password dialog are left out of it.
  async ask(path, options = {}) {
    const headers = { Authorization: this.authorization, ...options.headers };
    let response;
    try {
      response = await fetch(root + path, { ...options, headers, credentials: "omit", cache: "no-store" });
    } catch (error) {
      if (error.name === "AbortError") throw error;
      throw new Unanswered(`${options.method ?? "GET"} ${path}: no answer`);
    }
    if (response.status >= 400) throw await this.refusal(response);
    return response;
  }

  async refusal(response) {
    const said = await response.json().catch(() => ({}));
    if (response.status === 401) this.ended();
    return new Refused(response.status, said.Messages ?? [`the answer was ${response.status}`], said.Model);
  }

  async get(path, options) {
    return (await this.ask(path, options)).json();
  }

  // send is for what changes something; body is written as JSON.
  async send(method, path, body, headers) {
    const response = await this.ask(path, { method, headers, body: body && JSON.stringify(body) });
    return response.status === 204 ? null : response.json();
  }
}
