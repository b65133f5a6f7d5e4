// The dialogs that start a patch or a reboot: first its options, then the dry run's plan with the confirmation.
import { describeWork, naturally, undoable } from "../hosts.js";
import { html, useState } from "../html.js";
import { Prose } from "./prose.js";
import { Question } from "./question.js";
import { HostRunOptions, Selection, optionsIn } from "./start.js";
import { Changes, WorkNotes } from "./work.js";

const anyPatch = {
  "no-reboot": "Do not reboot, even if a host needs it",
  "restart-others": "Also restart unregistered units that run replaced code",
};

// The query's switches, by run.
const switches = {
  patch: { security: "Install only security updates", ...anyPatch },
  "offline patch": anyPatch,
  undo: anyPatch,
  reboot: { "if-needed": "Only if the host is known to need it" },
};

// useHostRun returns a function that opens the dialogs for a noun, and the open dialog. only is the one
// host of a reboot, and archive the staged package of an offline patch. The start sends the dry run's query and options.
export function useHostRun(session) {
  const [state, setState] = useState(null);
  const open = (noun, { only, archive } = {}) => setState({ noun, only, archive, round: 0 });
  if (!state) return { open };
  const { noun, only, archive, plan } = state;
  const kind = archive ? "offline patch" : noun;
  const send = (query, options) => session.client.send("POST", `hosts/${noun}?${new URLSearchParams(query)}`, options, archive && { "X-Theseus-Upgrade": archive });
  const moveTo = (next) => setState((now) => (now === state ? next : now)); // the answer to a cancelled dialog opens nothing
  const dryRun = async (query, options) => {
    const answer = await send([...query, ["dry-run", "true"]], options);
    moveTo({ ...state, round: state.round + 1, query, options, plan: answer });
  };
  const first = (form) => {
    const query = Object.keys(switches[kind]).filter((name) => form.has(name)).map((name) => [name, "true"]);
    if (only) query.push(["host", only]);
    if (archive) query.push(["offline", "true"]);
    return dryRun(query, optionsIn(form));
  };
  const again = (form) => dryRun(state.query, { ...state.options, ignore: [...(state.options.ignore ?? []), ...form.getAll("ignore")] });
  const start = async () => {
    const { Params } = await send(state.query, state.options);
    location.assign(Params.selection ? "#/estate" : "#/now");
  };
  const subject = `the ${kind} ${noun === "undo" ? "on" : "of"} ${only ?? state.options?.on ?? "the hosts"}`;
  const ask = (question, body) => ({ open, dialog: html`<${Question} key=${state.round} ...${question} close=${() => moveTo(null)}>${body}<//>` });
  if (!plan) return ask({ title: `Plan ${subject}`, confirm: "Dry run", run: first }, html`<${Choices} kind=${kind} only=${only} />`);
  if (!plan.ok) return ask({ title: `The ${noun} cannot start`, confirm: "Dry run again", run: again }, html`<${HostPlan} plan=${plan} />`);
  return ask({ title: `Start ${subject}?`, confirm: `Start the ${noun}`, danger: true, run: start }, html`
    <p>${state.options.parallel ? `Up to ${state.options.parallel} of the hosts go at once` : "One host goes at a time"},
      ${" "}and the first failure halts the run. <b>${lacking(plan.hosts)}</b></p><${HostPlan} plan=${plan} />`);
}

// lacking names the hosts whose work cannot be undone.
function lacking(hosts) {
  if (!hosts.some((host) => host.undo)) return "It cannot be undone.";
  const on = (text, some) => (some.length > 0 ? `${text} on ${some.map((host) => host.name).sort(naturally).join(", ")}.` : "");
  const losing = hosts.filter((host) => !host.undo?.patched && undoable(host) < host.packages?.length);
  const partly = losing.filter((host) => undoable(host) > 0 || host.undo?.fallback);
  return `${on("It cannot be undone", losing.filter((host) => !partly.includes(host)))} ${on("It can be undone only in part", partly)}`;
}

const Choices = ({ kind, only }) => html`
  <p>The dry run shows what each host would do.${kind === "patch" && " The hosts refresh their package lists for it, which can take minutes."}</p>
  <fieldset>
    ${Object.entries(switches[kind]).map(([name, text]) => html`<label class="accept" key=${name}><input type="checkbox" name=${name} />${text}</label>`)}
    <${HostRunOptions} />${!only && html`<${Selection} />`}
  </fieldset>`;

function HostPlan({ plan }) {
  return html`<div class="host-plan">
    ${plan.hosts.length > 0 && html`<table>
      <thead><tr><th>Host</th><th>Plan</th></tr></thead>
      <tbody>${plan.hosts.map((host) => html`<tr key=${host.name}>
        <td><b>${host.name}</b>${host.round && html`<p class="work">round ${host.round}${host.first && ", first"}</p>`}</td>
        <td>${describeWork(host)}${host.leads && html`<p class="work">hands over ${host.leads.join(", ")}</p>`}<${WorkNotes} work=${host} /></td>
      </tr>`)}</tbody>
    </table>`}
    ${plan.groups?.map(({ name, budget, hosts }) => html`<p class="work" key=${name}>${name}: ${budget} at once of ${hosts.join(", ")}</p>`)}
    <${Changes} hosts=${plan.hosts.map((host) => ({ name: host.name, host }))} />
    ${merged(plan.findings).map((finding, i) => html`<${Finding} key=${i} finding=${finding} />`)}
  </div>`;
}

// merged joins the findings that differ only in their hosts.
function merged(findings) {
  const groups = Map.groupBy(findings, (finding) => JSON.stringify({ ...finding, member: !finding.member }));
  return [...groups.values()].map((same) => ({ ...same[0], member: same[0].member && same.map(({ member }) => member).join(", ") }));
}

function Finding({ finding: { name, severity, member, what, remedy, ignored } }) {
  const text = html`<b>${name}</b>${member && ` on ${member}`}: <${Prose} text=${remedy ? `${what}; ${remedy}` : what} />`;
  if (severity === "soft" && !ignored) return html`<label class="accept"><input type="checkbox" name="ignore" value=${name} />Accept ${text}</label>`;
  return html`<p>${ignored ? "Accepted" : severity === "hard" ? "Blocked by" : "Advice"} ${text}</p>`;
}
