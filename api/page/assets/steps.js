// attemptOf returns the steps of a member's last attempt, by name.
export function attemptOf(steps) {
  const first = steps.findLastIndex((one) => one.step === "claimed");
  return Object.fromEntries(steps.slice(Math.max(first, 0)).map((one) => [one.step, one]));
}

// lasted is how long a step took, in milliseconds; NaN if it was not taken, or is not over.
export const lasted = (one) => new Date(one?.ended) - new Date(one?.began);

// untouched reports whether a member had nothing to revert in a rollback: its turn had not come.
export const untouched = (member) => member.step === "reverted" && member.steps.length === 0;
