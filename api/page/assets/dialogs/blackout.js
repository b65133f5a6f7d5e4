// The form that sets or changes a blackout.
import { confirming, stateOf } from "../confirm.js";
import { html } from "../html.js";
import { zone } from "../moment.js";
import { Question } from "../parts/question.js";

export const blackoutPath = (name) => `blackouts/${encodeURIComponent(name)}`;

const localOf = (when) => new Date(when - when.getTimezoneOffset() * 60000).toISOString().slice(0, 16).split("T");

// fieldsOf returns the day and the time of one end in the reader's zone. An end at midnight is a whole day without a time.
function fieldsOf(name, at) {
  if (!at) return ["", ""];
  const [day, time] = localOf(new Date(at));
  if (time !== "00:00") return [day, time];
  return [name === "until" ? localOf(new Date(Date.parse(at) - 60000))[0] : day, ""];
}

// momentIn returns one end of the blackout. An unchanged end keeps its exact time.
function momentIn(form, name, was) {
  const [day, time] = [form.get(name), form.get(`${name}-time`)];
  if ([day, time].join() === fieldsOf(name, was).join()) return was;
  if (!day && time) throw new Error(`Give a day for the time ${time}.`);
  return day && [day, time, zone].filter(Boolean).join(" ");
}

// freeName returns the state in which a new blackout may take a name: none has it, or one that has ended.
async function freeName(client, name) {
  const old = (await client.get("blackouts")).find((one) => one.name === name);
  if (old && old.state !== "ended") throw new Error(`There is a blackout ${name}: edit that one, or choose another name.`);
  return old ? old.confirm : stateOf("blackout", name, "none");
}

export function SetBlackout({ desk, close, was = {} }) {
  const run = async (form) => {
    const [name, on, reason] = ["name", "on", "reason"].map((field) => form.get(field).trim());
    const state = was.name ? was.confirm : await freeName(desk.session.client, name);
    const times = { from: momentIn(form, "from", was.from), until: momentIn(form, "until", was.until) };
    await desk.send("PUT", blackoutPath(name), { name, on, reason, ...times }, confirming(state));
  };
  const title = was.name ? `Edit the blackout ${was.name}` : "Set a blackout";
  return html`<${Question} title=${title} confirm="Save the blackout" run=${run} close=${close}>
    <p>No turn begins on its hosts. An open turn finishes, a bake goes on, and an undo stays possible.</p>
    <fieldset class="pairs">
      <label><b>Name</b><input name="name" required readonly=${Boolean(was.name)} defaultValue=${was.name} autocomplete="off" /></label>
      <label><span><b>Hosts</b>: labels or names</span><input name="on" placeholder="all" defaultValue=${was.on} /></label>
      <${End} name="from" title="First day" hint=": now, if it is empty" at=${was.from} />
      <${End} name="until" title="Last day" required at=${was.until} />
    </fieldset>
    <p class="work">A day without a time is included whole. The time zone is ${zone}.</p>
    <fieldset><label><b>Reason</b><input name="reason" defaultValue=${was.reason} autocomplete="off" /></label></fieldset>
  <//>`;
}

function End({ name, title, hint, required, at }) {
  const [day, time] = fieldsOf(name, at);
  return html`<label><span><b>${title}</b>${hint}</span><input type="date" name=${name} required=${required} defaultValue=${day} /></label>
    <label>${name} this time<input type="time" name="${name}-time" defaultValue=${time} /></label>`;
}
