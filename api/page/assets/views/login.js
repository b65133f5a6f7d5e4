import { html, useState } from "../html.js";
import { logIn } from "../session.js";

// Login is the login form. notice explains why the user must log in again.
export function Login({ notice, entered }) {
  const [state, setState] = useState({ problem: notice });
  const submit = async (event) => {
    event.preventDefault();
    const { user, password } = event.target.elements;
    setState({ busy: true });
    try {
      await logIn(user.value, password.value);
      entered();
    } catch (error) {
      setState({ problem: error.status === 401 ? "Wrong user name or password." : error.message });
    }
  };
  return html`<main class="login"><form onSubmit=${submit}>
    <h1><img src="page/logo.svg" alt="" width="36" height="24" />Theseus</h1>
    <label>User<input name="user" autocomplete="username" required autofocus autocapitalize="none" spellcheck=${false} /></label>
    <label>Password<input name="password" type="password" autocomplete="current-password" required /></label>
    <p role="alert">${state.problem}</p>
    <button class="main" disabled=${state.busy}>Log in</button>
  </form></main>`;
}
