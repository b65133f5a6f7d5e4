// Hooks that read from the API while a view is open.
import { useEffect, useState } from "./html.js";

// useRead returns the last response for a path, any error (problem and status), and a function to reload. It also reloads
// when news changes, and at the given interval in milliseconds. Other headers must come with other news.
export function useRead(session, path, every, news, headers) {
  const [state, setState] = useState({});
  const [asked, setAsked] = useState(0);
  useEffect(() => {
    let [timer, open] = [0, true];
    const ask = async () => {
      const answer = await session.client.get(path, { headers }).then((data) => ({ data }), (error) => ({ problem: error.message, status: error.status }));
      if (!open) return;
      setState((last) => ({ ...last, problem: undefined, status: undefined, ...answer }));
      timer = setTimeout(ask, every);
    };
    ask();
    return () => {
      open = false;
      clearTimeout(timer);
    };
  }, [path, asked, news]);
  return { ...state, again: () => setAsked((count) => count + 1) };
}

// useOnce reads a path for a form, which must not change while it is filled in.
export const useOnce = (session, path) => useRead(session, path, 2 ** 31 - 1);

// useDescription reads the OpenAPI description once: it changes only with the version.
export const useDescription = (session) => useOnce(session, "../../openapi.json");
