// A remedy, with a button for each of its commands that maps to a single request.
import { html } from "../html.js";
import { Act } from "./act.js";
import { Prose } from "./prose.js";

// The commands of the upgrade itself have buttons of their own.
const requests = [
  { command: /`theseus backup create`/, label: () => "Make a backup", path: () => "backups", body: () => ({}), effect: "Two members keep the file. Nothing else changes." },
  { command: /`theseus jobs run ([\w-]+)`/, label: (job) => `Run ${job}`, path: () => "jobs", body: (job) => ({ action: job }), effect: "A failed job resumes where it stopped. A service's migration starts from the beginning." },
  { command: /`theseus jobs resume ([\w-]+)`/, label: () => "Resume the job", path: (id) => `jobs/${id}/resume`, body: () => undefined, effect: "It continues where it was paused." },
];

export const Remedy = ({ text, session }) => html`<${Prose} text=${text} /><${RemedyButtons} text=${text} session=${session} />`;

export function RemedyButtons({ text, session }) {
  const found = session.may("operator") ? requests.filter(({ command }) => command.test(text)) : [];
  return found.map(({ command, label, path, body, effect }) => {
    const [, name] = text.match(command);
    const run = () => session.client.send("POST", path(name), body(name));
    return html`<div class="remedy" key=${label(name)}><${Act} label=${label(name)} title="${label(name)}?" run=${run}><p>${effect}</p><//></div>`;
  });
}
