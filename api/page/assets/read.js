// What a view reads of the API while it is open.
import { useEffect, useState } from "./html.js";

// useRead is the last answer to a path, why there is none (problem and status), and a way to ask at once. It asks again
// when news is another event, and after every so many milliseconds.
export function useRead(session, path, every, news) {
  const [state, setState] = useState({});
  const [asked, setAsked] = useState(0);
  useEffect(() => {
    let [timer, open] = [0, true];
    const ask = async () => {
      const answer = await session.client.get(path).then((data) => ({ data }), (error) => ({ problem: error.message, status: error.status }));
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

// useDescription reads the OpenAPI description once: it changes only with the version.
export const useDescription = (session) => useRead(session, "../../openapi.json", 2 ** 31 - 1);
