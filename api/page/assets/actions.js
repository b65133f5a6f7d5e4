// The upgrade actions that the members currently offer to an operator.
import { namesOf, packagelessName } from "./services.js";

const titles = {
  start: ({ to, outcome, run }) => `Start ${run ?? `the upgrade to ${to}`}${outcome ? " again" : ""}`,
  cancel: ({ scheduled }) => (scheduled ? "Cancel the scheduled start" : "Cancel the rollback"),
  resume: () => "Resume",
  pause: () => "Pause",
  complete: ({ status }) => (status === "working" ? "Pass the point of no return" : "Complete now"),
  rollback: ({ from }) => `Roll back to ${from}`,
  unstage: ({ to, status, permanent, run }) => (run && status !== "staged" ? `Stop ${run}`
    : status === "working" ? "Stop and unstage" : permanent ? `Make ${to} permanent and unstage it` : `Unstage ${run ?? to}`),
};

// actionsOf returns the buttons for an upgrade. An unknown action uses its command as its title.
export function actionsOf(params) {
  const { of, from, to } = namesOf(params);
  const about = { from: of + from, to: of + to, run: packagelessName(params), status: params.status, outcome: params.outcome, scheduled: params.scheduled,
    permanent: params.status === "finished" && !params.completed && !params.hosts };
  return (params.actions ?? []).map((action) => ({
    ...action,
    archive: params.archive, // the request names the upgrade that the operator was asked about
    state: params.confirm?.[`${action.id}/${params.id}`],
    title: action.body?.force ? `Try ${about.to} again with force` : (titles[action.id]?.(about) ?? action.command),
    text: (action.body?.force ? "This build has failed before. " : "") + sentence(action.effect),
    main: ["start", "resume"].includes(action.id) && !action.body?.force,
    danger: ["rollback", "unstage"].includes(action.id) || (action.id === "complete" && params.status === "working"),
    options: action.id === "start" && !about.run, // a repeated run keeps its options
  }));
}

const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;
