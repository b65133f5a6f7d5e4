// Keeps the keyboard focus in the page when the focused element is removed.
import { useEffect, useRef } from "./html.js";

// useFocusFallback returns a ref for the element that then takes the focus.
export function useFocusFallback() {
  const fallback = useRef();
  useEffect(() => {
    let last = null;
    const remember = (event) => (last = event.target);
    const observer = new MutationObserver(() => {
      if (last && !last.isConnected && document.activeElement === document.body) fallback.current?.focus({ preventScroll: true });
    });
    document.addEventListener("focusin", remember);
    observer.observe(document.body, { childList: true, subtree: true });
    return () => {
      document.removeEventListener("focusin", remember);
      observer.disconnect();
    };
  }, []);
  return fallback;
}
