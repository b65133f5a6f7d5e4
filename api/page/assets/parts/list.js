// A view that shows an API list as a table.
import { html } from "../html.js";
import { Prose } from "./prose.js";

// Each column has a title, a function that renders its cell, and a flag that hides it on phones. above
// goes between the headline and the table.
export function List({ title, note, read, rows, columns, empty, above, children }) {
  return html`
    <header class="headline"><div><h1>${title}</h1><p>${note}</p></div><div class="buttons">${children}</div></header>
    ${above}
    ${read.problem && html`<p class="problems" role="alert"><${Prose} text=${read.problem} /></p>`}
    ${rows?.length === 0 && html`<p class="note">${empty}</p>`}
    ${rows?.length > 0 && html`<section class="panel list"><table>
      <thead><tr>${columns.map(([name, , wide]) => html`<th key=${name} class=${wide ?? ""}>${name}</th>`)}</tr></thead>
      <tbody>${rows.map((row, i) => html`<tr key=${row.id ?? row.name ?? i}>${columns.map(([name, cell, wide]) => html`<td key=${name} class=${wide ?? ""} data-title=${name}>${cell(row)}</td>`)}</tr>`)}</tbody>
    </table></section>`}`;
}
