import { html, useEffect, useRef, useState } from "../html.js";
import { print } from "../json.js";
import { Act } from "../parts/act.js";
import { List } from "../parts/list.js";
import { Question } from "../parts/question.js";
import { create, load, paramsIn, remove, searchPath, update } from "../profiles.js";
import { useRead } from "../read.js";

const size = 50; // profiles on a page
const typing = 250; // milliseconds from the last key to the search

export function Profiles({ session }) {
  const { client } = session;
  const [{ search, page }, show] = useState({ search: "", page: 0 });
  const [open, setOpen] = useState({}); // the loaded profile, or why it could not be loaded
  const list = useRead(session, searchPath(search, page * size, size + 1), 30000);
  const timer = useRef();
  useEffect(() => () => clearTimeout(timer.current), []);
  const typed = ({ target }) => {
    clearTimeout(timer.current);
    timer.current = setTimeout(() => show({ search: target.value.trim(), page: 0 }), typing);
  };
  const editable = (row) => session.may("operator") && !row.ReadOnly;
  const choose = (row) => load(client, row.Name, editable(row)).then(
    (profile) => setOpen({ profile, editable: editable(row) }),
    (error) => load(client, row.Name, false).then( // without a leader it can still be read
      (profile) => setOpen({ profile, why: error.message }),
      () => setOpen({ problem: `${row.Name} cannot be opened: ${error.message}` })));
  const columns = [
    ["Name", (row) => html`<button class="quiet" aria-haspopup="dialog" onClick=${() => choose(row)}>${row.Name}</button>${row.ReadOnly && html` <small>read-only</small>`}`],
    ["Description", (row) => row.Description],
    ["", (row) => editable(row) && html`<${Act} label="Delete" title="Delete ${row.Name}?" danger run=${() => remove(client, row.Name).then(list.again)}><p>Its params are deleted too. Only a backup can restore them.</p><//>`],
  ];
  const rows = list.data?.slice(0, size).map((row) => ({ ...row, id: row.Name }));
  const more = list.data?.length > size;
  const add = (form) => create(client, form.get("name").trim(), form.get("description"), paramsIn(form.get("params"))).then(list.again);
  const empty = page > 0 ? "No more profiles." : search ? `No profile's name contains “${search}”.` : "No profiles.";
  return html`<${List} title="Profiles" note="Named sets of params. Select one to ${session.may("operator") ? "edit" : "read"} it." read=${{ problem: open.problem ?? list.problem }} rows=${rows} columns=${columns} empty=${empty}>
      <input type="search" name="search" placeholder="Search by name" aria-label="Search the profiles by name" maxlength="100" onInput=${typed} />
      ${session.may("operator") && html`<${Act} label="Add a profile" title="Add a profile" run=${add}><fieldset>
        <label>Name<input name="name" required autocomplete="off" /></label><${Fields} description="" params=${new Map()} /></fieldset><//>`}
    <//>
    ${(page > 0 || more) && html`<nav class="buttons pages" aria-label="Pages">
      <span role="status">Page ${page + 1}</span>
      <button disabled=${page === 0} onClick=${() => show({ search, page: page - 1 })}>Previous</button>
      <button disabled=${!more} onClick=${() => show({ search, page: page + 1 })}>Next</button></nav>`}
    ${open.profile && html`<${Editor} key=${open.profile.name} ...${open} client=${client} saved=${list.again} close=${() => setOpen({})} />`}`;
}

function Editor({ profile, editable, why, client, saved, close }) {
  const save = (form) => {
    const untouched = form.get("description") === profile.description.replace(/[\r\n]/g, ""); // the field drops line breaks
    return update(client, profile, untouched ? profile.description : form.get("description"), paramsIn(form.get("params"))).then(saved);
  };
  return html`<${Question} title=${profile.name} confirm="Save" run=${editable && save} close=${close}>
    ${why && html`<p>It cannot be edited now: ${why}</p>`}
    <fieldset><${Fields} ...${profile} readonly=${!editable} /></fieldset>
  <//>`;
}

const Fields = ({ description, params, readonly }) => html`
  <label>Description<input name="description" defaultValue=${description} readonly=${readonly} autocomplete="off" /></label>
  <label>Params, as JSON<textarea name="params" rows="14" defaultValue=${print(params, "\n")} readonly=${readonly} spellcheck=${false} autocapitalize="none" /></label>`;
