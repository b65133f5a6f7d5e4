// The API's routes, from the OpenAPI description, with their live responses.
import { html, useState } from "../html.js";
import { Prose } from "../parts/prose.js";
import { useDescription } from "../read.js";
import { resolved, shapeOf } from "../shape.js";

export function Api({ session }) {
  const { data: doc, problem } = useDescription(session);
  const [only, setOnly] = useState("");
  const calls = Object.entries(doc?.paths ?? {}).flatMap(([path, methods]) =>
    Object.entries(methods).filter(([method]) => method !== "parameters").map(([method, call]) => ({ path, method: method.toUpperCase(), ...call, parameters: [...(methods.parameters ?? []), ...(call.parameters ?? [])] })));
  const found = calls.filter((call) => `${call.method} ${call.path} ${call.summary}`.toLowerCase().includes(only.toLowerCase()));
  return html`<header class="headline"><div><h1>API</h1><p>Everything on this page is also available through the API. The same as <a href="openapi.yaml" download>openapi.yaml</a>.</p></div>
      <input type="search" placeholder="Search, such as upgrade" aria-label="Search the API" onInput=${(event) => setOnly(event.target.value)} /></header>
    ${problem && html`<p class="problems" role="alert">${problem}</p>`}
    <section class="panel list calls">${found.map((call) => html`<${Call} key=${call.operationId} call=${call} doc=${doc} session=${session} />`)}</section>`;
}

function Call({ call, doc, session }) {
  const [open, setOpen] = useState(false);
  return html`<details onToggle=${(event) => setOpen(event.target.open)}>
    <summary><code class=${call.method}>${call.method}</code> <code>${call.path}</code> <span><${Prose} text=${call.summary} /></span></summary>
    ${open && html`<${Detail} call=${call} doc=${doc} session=${session} />`}
  </details>`;
}

function Detail({ call, doc, session }) {
  const parameters = call.parameters.map((one) => resolved(doc, one));
  const body = schemaIn(resolved(doc, call.requestBody));
  const answers = Object.entries(call.responses).map(([status, one]) => [status, resolved(doc, one)]);
  const readable = call.method === "GET" && !call.path.includes("{") && call.path.startsWith("/api/v3/") && schemaIn(answers[0][1]);
  return html`${call.description && html`<p><${Prose} text=${call.description} /></p>`}
    ${parameters.length > 0 && html`<dl>${parameters.map((one) => html`<dt key=${one.name}><code>${one.name}</code> <small>${one.in}</small></dt><dd>${one.description}</dd>`)}</dl>`}
    ${body && html`<h3>Body</h3><pre tabindex="0">${shapeOf(doc, body)}</pre>`}
    ${answers.filter(([status]) => status !== "default").map(([status, one]) => html`<h3 key=${status}>${status}: ${one.description}</h3>${schemaIn(one) && html`<pre tabindex="0">${shapeOf(doc, schemaIn(one))}</pre>`}`)}
    ${readable && html`<${Now} path=${call.path.slice("/api/v3/".length)} session=${session} />`}`;
}

const schemaIn = (one) => one?.content?.["application/json"]?.schema;

// Now shows a route's current response.
function Now({ path, session }) {
  const [answer, setAnswer] = useState("");
  const ask = () => session.client.get(path).then((said) => setAnswer(JSON.stringify(said, null, 2)), (error) => setAnswer(error.message));
  return html`<p><button onClick=${ask}>Ask now</button></p>${answer && html`<pre tabindex="0">${answer}</pre>`}`;
}
