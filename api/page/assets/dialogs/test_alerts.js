// A new answer from each source of alerts, as each member gets it.
import { counted } from "../hosts.js";
import { html, useEffect, useState } from "../html.js";
import { Pending, Question } from "../parts/question.js";

export function TestAlerts({ desk, close }) {
  const [{ answers, problem }, setState] = useState({});
  const test = async ({ name }) => (await desk.send("POST", `alerts/${encodeURIComponent(name)}/test`)).map((one) => ({ ...one, name }));
  useEffect(() => {
    desk.session.client.get("alerts").then((sources) => Promise.all(sources.map(test)))
      .then((all) => setState({ answers: all.flat() }), (error) => setState({ problem: error.message }));
  }, []);
  const title = "The answers of Prometheus";
  if (!answers) return html`<${Pending} title=${title} problem=${problem} close=${close} />`;
  return html`<${Question} title=${title} close=${close}>${answers.map(({ name, member, firing, error }, i) => html`
    <p key=${i}><b>${name}</b>, asked by ${member}: ${error ?? counted(firing?.length ?? 0, "alert")}</p>`)}<//>`;
}
