// The html template tag, which builds preact elements.
import htm from "htm";
import { h } from "preact";

export { render } from "preact";
export { useEffect, useErrorBoundary, useMemo, useRef, useState } from "preact/hooks";

export const html = htm.bind(h);
