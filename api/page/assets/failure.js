// A run of hosts has the cause of its failure in its result, a host's row, the issues and the transcript. A view shows the result,
// and leaves the repetitions out.

// resultOf returns the result of a current or past run of hosts that has failed, or "". run may be missing.
const resultOf = (run) => (run?.hosts && run.status === "failed" && run["final-state"]) || "";

// unsaid returns text, unless the result of the run has it.
export const unsaid = (run, text) => (text && !resultOf(run).includes(text) ? text : "");

// causeOf returns a host's reason, or why it undoes its turn.
export const causeOf = ({ reason, host }) => (host?.stage === "undoing" && host.failure) || reason;

// isNews reports whether an issue says more than the result of the run.
export const isNews = (run, issue) => unsaid(run, issue.replace(/^.*? (failed there at \S+|found): /, "")) !== "";

// withoutCauses removes the causes from the ends of transcript lines.
export function withoutCauses(run, lines) {
  if (!run.hosts) return lines;
  const ofHosts = (run.nodes ?? run.members).flatMap((row) => [row.step === "failed" && row.reason, row.host?.failure]);
  const endings = [resultOf(run), ...ofHosts].filter(Boolean).flatMap((cause) => [`: ${cause}`, `, because ${cause}`]);
  return lines.map((line) => {
    const ending = endings.find((one) => line.text.endsWith(one));
    return ending ? { ...line, text: line.text.slice(0, -ending.length) } : line;
  });
}
