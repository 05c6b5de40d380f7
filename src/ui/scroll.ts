// Returns to the position in a page after Back. The browser cannot, because the rows load later.

/** A page that has not grown to its earlier height by then has fewer rows now. */
const RESTORE_TIMEOUT_MS = 5_000;

let restoration = new AbortController();

/** Saves the position in the current history entry, before the user leaves it. */
export function saveScrollPosition(): void {
  restoration.abort();
  history.replaceState({ scrollY }, "");
}

export function restoreScrollPosition({ state }: PopStateEvent): void {
  restoration.abort();
  const top = (state as { readonly scrollY?: number } | null)?.scrollY ?? 0;
  if (top === 0) return;
  restoration = new AbortController();
  const stop = restoration;
  const observer = new ResizeObserver(() => {
    if (document.documentElement.scrollHeight - innerHeight >= top) scrollTo(0, top);
  });
  observer.observe(document.body);
  stop.signal.addEventListener("abort", () => observer.disconnect());
  setTimeout(() => stop.abort(), RESTORE_TIMEOUT_MS);
  for (const input of ["wheel", "touchstart", "keydown", "pointerdown"])
    addEventListener(input, () => stop.abort(), { signal: stop.signal });
}
