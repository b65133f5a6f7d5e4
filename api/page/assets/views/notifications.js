import { confirming, stateOf } from "../confirm.js";
import { html, useEffect, useRef, useState } from "../html.js";
import { Moment } from "../moment.js";
import { Act } from "../parts/act.js";
import { Icon } from "../parts/icon.js";
import { List } from "../parts/list.js";
import { useDescription, useRead } from "../read.js";

export function Notifications({ session }) {
  const { client } = session;
  const receivers = useRead(session, "notifications", 5000);
  const [key, setKey] = useState(null); // the key of the webhook that was just added
  const [test, setTest] = useState(null);
  const may = session.may("admin");
  const path = (name) => `notifications/${encodeURIComponent(name)}`;
  const add = async (form) => {
    const name = form.get("name").trim();
    const taken = (await client.get("notifications")).some((one) => one.name === name);
    if (taken) throw new Error(`There is a receiver ${name} already: choose another name, or delete that one first.`);
    const isNew = confirming(stateOf("receiver", name, "none")); // or the request would replace it
    const made = await client.send("PUT", path(name), { url: form.get("url").trim(), events: form.getAll("events") }, isNew);
    if (made.secret) setKey(made);
    receivers.again();
  };
  const columns = [
    ["Receiver", (one) => html`<b>${one.name}</b><br /><small>${one.place}${one.signed && ", signed"}</small>`],
    ["Events", (one) => one.events.join(", ") || "all", "wide"],
    ["Delivery", (one) => html`<${Delivery} receiver=${one} />`],
    ["", (one) => may && html`
      <${Act} label="Test" title="Send a test to ${one.name}?" run=${async () => setTest({ name: one.name, results: await client.send("POST", `${path(one.name)}/test`) })}><p>Every voter sends one message.</p><//>
      <${Act} label="Delete" title="Delete ${one.name}?" danger run=${() => client.send("DELETE", path(one.name)).then(receivers.again)}><p>Its waiting messages are dropped.</p><//>`],
  ];
  return html`<${List} title="Notifications" note="Where the cluster sends its messages. URLs and keys are never shown." read=${receivers} rows=${receivers.data} columns=${columns} empty="No receivers.">
      ${may && html`<${Act} label="Add a receiver" title="Add a receiver" run=${add}><${Fields} session=${session} /><//>`}
    <//>
    ${key && html`<${Result} key=${key.secret} title="Signing key of ${key.name}" close=${() => setKey(null)}>
      <p>Give it to the webhook now. It is shown only once.</p><p><code class="secret">${key.secret}</code></p><//>`}
    ${test && html`<${Result} key=${test} title="Test of ${test.name}" close=${() => setTest(null)}>
      <ul class="issues">${test.results.map(({ member, error }) => html`<li key=${member} class=${error ? "" : "good"}><${Icon} name=${error ? "cross" : "check"} /><span>${member}: ${error || "delivered"}</span></li>`)}</ul><//>`}`;
}

function Delivery({ receiver: { error, waiting, since, received, "given-up": dropped } }) {
  return html`${error && html`<p><${Icon} name="warning" />${error}</p>`}
    ${waiting > 0 && html`<p>${waiting} waiting since <${Moment} at=${since} /></p>`}
    ${dropped > 0 && html`<p>${dropped} dropped</p>`}
    <small>${received ? html`last delivered <${Moment} at=${received} />` : "nothing delivered yet"}</small>`;
}

function Fields({ session }) {
  const { data, problem } = useDescription(session);
  return html`<fieldset>
      <label>Name<input name="name" required autocomplete="off" /></label>
      <label>URL: https://… for a webhook, or smtp://…, slack://… and others<input name="url" required autocomplete="off" autocapitalize="none" spellcheck=${false} /></label>
    </fieldset>
    <fieldset class="choices"><legend>Events; with none selected, it gets all</legend>
      ${problem && html`<p role="alert">The list cannot be read: ${problem}</p>`}
      ${data?.components.schemas.NotificationType.enum.map((type) => html`<label key=${type} class="accept"><input type="checkbox" name="events" value=${type} />${type}</label>`)}
    </fieldset>`;
}

// Result takes the focus, so that it is read out and scrolled into view.
function Result({ title, close, children }) {
  const panel = useRef();
  useEffect(() => panel.current.focus(), []);
  return html`<section class="panel result" ref=${panel} tabindex="-1" role="status" aria-label=${title}>
    <header><h2>${title}</h2><button onClick=${close}>Dismiss</button></header>${children}</section>`;
}
