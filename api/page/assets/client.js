// Requests to the API of the member that served the page.

// Refused is a response with status 400 or above. It holds the member's message and the object it concerns.
export class Refused extends Error {
  constructor(status, messages, about) {
    super(messages.join("; "));
    Object.assign(this, { status, messages, about });
  }
}

// Unanswered is a request without a response: the member is restarting or unreachable.
export class Unanswered extends Error {}

const root = "/api/v3/";

// Client sends requests for one login. ended is called when the login is no longer valid.
export class Client {
  constructor(authorization, ended = () => {}) {
    this.authorization = authorization;
    this.ended = ended;
  }

  // ask sends a request and returns the whole response. Cookies and the browser's own
  // password dialog are disabled.
  async ask(path, options = {}) {
    const headers = { Authorization: this.authorization, ...options.headers };
    let response;
    try {
      response = await fetch(root + path, { ...options, headers, credentials: "omit", cache: "no-store" });
    } catch (error) {
      if (error.name === "AbortError") throw error;
      throw new Unanswered(options.method ? "the member did not answer, so it is unknown whether the request was carried out: look before you repeat it"
        : "the member does not answer");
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

  // send makes a write request; body is encoded as JSON.
  async send(method, path, body, headers) {
    const response = await this.ask(path, { method, headers, body: body && JSON.stringify(body) });
    return response.status === 204 ? null : response.json();
  }
}
