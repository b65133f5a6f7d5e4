// The dialogs that start a patch, a reboot or the undo of a run: the options, then the dry run's plan with the confirmation.
import { confirming } from "../confirm.js";
import { shortID } from "../hosts.js";
import { html, useEffect, useState } from "../html.js";
import { choiceIn, options, scheduleTitle, switches, wordsOf } from "../options.js";
import { HostPlan, lacking } from "../parts/host_plan.js";
import { OptionFields } from "../parts/options.js";
import { Pending, Question } from "../parts/question.js";
import { useOnce } from "../read.js";

function fieldsOf({ noun, only, archive }) {
  const without = (...names) => Object.keys(options).filter((name) => !names.includes(name));
  const ofInstalling = ["no-reboot", "restart-others"];
  if (noun === "patch") return [...without(), ...(archive ? [] : ["security"]), ...ofInstalling];
  if (noun === "undo") return [...without("first", "bake", "requireApproval"), ...ofInstalling];
  return [...without("requireApproval", ...(only ? ["on", "first", "bake", "parallel", "apart", "holdAfter"] : [])), "if-needed"];
}

function queryOf({ only, archive, run }, choice) {
  const query = new URLSearchParams(Object.keys(switches).filter((name) => choice[name]).map((name) => [name, "true"]));
  for (const name of choice.packages ?? []) query.append("only", name);
  if (only) query.set("host", only);
  if (archive) query.set("offline", "true");
  if (run) query.set("run", run);
  return query;
}

function subjectOf({ noun, only, archive, run }, choice) {
  if (run) return `the undo of the patch ${shortID(run)}`;
  return `the ${archive ? "offline " : ""}${noun} of ${only ?? choice?.options.on ?? "the hosts"}`;
}

// HostRun plans and starts the run that order.noun names. only is the one host of a reboot, archive the staged package of an offline
// patch, and run the patch to undo. A patch begins with the options of the named schedule, and with those of preset on top.
// The start sends the dry run's query and options, and is bound to its plan.
export function HostRun({ desk, close, ...order }) {
  const { noun, archive } = order;
  const [{ choice, plan, problem, changed, round = 0 }, setState] = useState({});
  const moveTo = (next) => setState({ ...next, round: round + 1 });
  const send = (chosen, more, state) => desk.send("POST", `hosts/${noun}?${more}${queryOf(order, chosen)}`, chosen.options,
    { ...(archive && { "X-Theseus-Upgrade": archive }), ...confirming(state) });
  const dryRun = async (chosen) => moveTo({ choice: chosen, plan: await send(chosen, "dry-run=true&") });
  useEffect(() => {
    if (noun === "undo") dryRun({ options: {} }).catch((error) => setState({ problem: error.message }));
  }, []);
  const subject = subjectOf(order, choice);
  if (noun === "undo" && !choice) return html`<${Pending} title="Plan ${subject}" problem=${problem} close=${close} />`;
  if (!plan) return html`<${Choices} title="Plan ${subject}" order=${order} last=${choice} desk=${desk} run=${dryRun} close=${close} />`;

  const again = (form) =>
    dryRun({ ...choice, options: { ...choice.options, ignore: [...(choice.options.ignore ?? []), ...form.getAll("ignore")] } });
  // After a conflict it shows the present plan, if that is another.
  const start = async () => {
    try {
      await send(choice, "", plan.confirm);
    } catch (error) {
      const now = error.status === 409 ? await send(choice, "dry-run=true&") : plan;
      if (now.confirm !== plan.confirm) moveTo({ choice, plan: now, changed: true });
      throw error;
    }
    location.assign("#/now");
  };
  const question = plan.ok
    ? { title: `Start ${subject}?`, confirm: `Start the ${noun}`, danger: true, run: start }
    : { title: `The ${noun} cannot start`, confirm: "Dry run again", stays: true, onlyReads: true, run: again };
  const back = { label: "Change the options", run: () => moveTo({ choice }) };
  return html`<${Question} key=${round} ...${question} other=${back} close=${close}>
    ${changed && html`<p class="caution" role="alert">The plan has changed since it was shown, so nothing was started. This is the new one.</p>`}
    ${plan.ok && html`<p>${describeCourse(choice.options)} <b>${lacking(plan.hosts)}</b></p>`}
    ${plan.ok && noun === "undo" && html`<p>The suspects among these updates are withheld, or all of them if none stands out.</p>`}
    <${HostPlan} plan=${plan} />
  <//>`;
}

function describeCourse({ first, bake, requireApproval, parallel }) {
  const gates = [bake && `a bake of ${bake}`, requireApproval && "an approval"].filter(Boolean).join(" and ");
  const staging = first ? `It begins with ${first}, and the other hosts follow ${gates ? `after ${gates}` : "at once"}. ` : "";
  const pace = parallel ? `Up to ${parallel} of the hosts go at once` : "One host goes at a time";
  return `${staging}${pace}, and the first failure halts the run.`;
}

// Choices asks for the options. last holds those of the previous dry run.
function Choices({ title, order, last, desk, run, close }) {
  const { data: schedules, problem } = useOnce(desk.session, "hosts/schedules");
  const [picked, pick] = useState(null);
  const isPatch = order.noun === "patch";
  if (isPatch && !schedules) return html`<${Pending} title=${title} problem=${problem} close=${close} />`;
  const offers = [...(last ? [["the last dry run", last]] : []), ...offersOf(isPatch ? schedules : [], order)];
  const [source, choice] = offers.find(([name]) => name === picked) ?? offers[0];
  const names = fieldsOf(order);
  const submit = (form) => run({ ...choiceIn(form, names, choice), packages: wordsOf(form.get("packages") ?? "") });
  return html`<${Question} title=${title} confirm="Dry run" stays onlyReads run=${submit} close=${close}>
    <p>The dry run shows what each host would do.${isPatch && " The hosts refresh their package lists for it, which can take minutes."}</p>
    ${isPatch && html`<fieldset class="pairs">
      ${schedules.length > 0 && html`<label><b>Take the options of</b>
        <select name="source" value=${source} onChange=${(event) => pick(event.target.value)}>
          ${offers.map(([name]) => html`<option key=${name}>${name}</option>`)}
        </select></label>`}
      ${!order.archive && html`<label><b>Packages</b><input name="packages" required=${order.needsPackages} autocomplete="off"
        placeholder=${order.needsPackages ? "" : "all"} defaultValue=${last?.packages.join(" ")} /></label>`}
    </fieldset>`}
    <${OptionFields} key=${source} names=${names} choice=${choice} />
  <//>`;
}

// offersOf returns named choices of options. The first is the default: the named schedule, or else one with first hosts.
function offersOf(schedules, { schedule, preset = {} }) {
  const rank = ({ name = "", options: set }) => (name === schedule ? 0 : set?.first ? 1 : 2);
  const withPreset = (choice) => ({ ...choice, ...preset, options: { ...choice.options, ...preset.options } });
  const scheduled = schedules.toSorted((a, b) => rank(a) - rank(b)).map((one) => [scheduleTitle(one.name), withPreset(one)]);
  return [...scheduled, ["no schedule", withPreset({})]];
}
