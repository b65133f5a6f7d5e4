// The options of patches, reboots and schedules: their words, and their way into and out of a form.
import { zone } from "./moment.js";
import { typedWindow } from "./windows.js";

// A choice of options has the form of a schedule: these switches, and the run options under "options".
export const switches = {
  security: { label: "Install only security updates" },
  "no-reboot": { title: "Reboots", says: "never", label: "Do not reboot, even if a host needs it" },
  "restart-others": { title: "Restarts", says: "unregistered units too", label: "Also restart unregistered units that run replaced code" },
  "if-needed": { label: "Only if the host is known to need it" },
};

// empty is the meaning of an empty field. An example belongs in the hint, where nobody takes it for a value.
export const options = {
  on: { title: "Hosts", hint: "labels or names", empty: "all" },
  first: { title: "First hosts", hint: "such as env=staging", empty: "none" },
  bake: { title: "Bake", hint: "such as 72h", empty: "none" },
  parallel: { title: "Hosts out at once", hint: "such as 3 or 25%", empty: "1" },
  requireApproval: { title: "Approval", type: "switch", label: "A person approves the updates before the other hosts get them" },
  probation: { title: "Probation", hint: "healthy time after a turn", empty: "default" },
  apart: { title: "Kept apart by", hint: "a label, such as rack", empty: "none" },
  window: { title: "Window", type: "window", hint: `such as Sun 02:00-05:00, in ${zone}`, empty: "any time", rare: true },
  deadline: { title: "Time limit of a turn", hint: "such as 30m", empty: "default", rare: true },
  healthWait: { title: "Time to become healthy", empty: "default", rare: true },
  await: { title: "Wait for silent hosts", empty: "default", rare: true },
  holdAfter: { title: "Hosts before a pause", type: "number", empty: "no pause", rare: true },
  exclude: { title: "Hosts left out", type: "list", empty: "none", rare: true },
  ignore: { title: "Accepted findings", type: "list", empty: "none", rare: true },
};

export const wordsOf = (text) => text.split(/[\s,]+/).filter(Boolean);

export const textOf = (value) => (Array.isArray(value) ? value.join(", ") : (value ?? ""));

// describeOptions returns a title and a text for each option that is set. An option of a later release keeps its name.
export function describeOptions({ more, ...named } = {}) {
  const set = { ...named, ...more };
  const names = [...new Set([...Object.keys(options), ...Object.keys(set)])].filter((name) => set[name]);
  return names.map((name) => [options[name]?.title ?? name, options[name]?.type === "switch" ? "required" : textOf(set[name])]);
}

const parsers = { switch: Boolean, number: Number, list: wordsOf, window: typedWindow };

// choiceIn reads the named switches and options from a form. The other options stay as they were.
export function choiceIn(form, names, was = {}) {
  const choice = { options: { ...was.options } };
  for (const name of names) {
    const text = form.get(name)?.trim();
    if (name in switches) choice[name] = Boolean(text);
    else if (text) choice.options[name] = (parsers[options[name].type] ?? String)(text);
    else delete choice.options[name];
  }
  return choice;
}

// The fields whose flags have other names.
const fieldsByFlag = { only: "Packages", now: "Also waive any bake" };

// withFieldNames gives the flags in a member's message the names of their fields. Those in a command for a shell stay.
export function withFieldNames(message) {
  return message.replace(/`[^`]*`|(?<![\w-])--([a-z][a-z-]*)/g, (text, flag = "") => {
    const option = options[flag.replace(/-(\w)/g, (_, letter) => letter.toUpperCase())];
    const name = fieldsByFlag[flag] ?? option?.title ?? switches[flag]?.label;
    return name ? `“${name}”` : text;
  });
}

export const scheduleTitle = (name) => (name ? `the schedule ${name}` : "the schedule");
