/** Returns a controller that also aborts with `parent`, and when it is disposed. */
export function createChildAbortController(parent: AbortSignal): AbortController & Disposable {
  const controller = new AbortController();
  const abort = (): void => {
    parent.removeEventListener("abort", abort);
    controller.abort(parent.reason);
  };
  if (parent.aborted) abort();
  else parent.addEventListener("abort", abort);
  return Object.assign(controller, { [Symbol.dispose]: abort });
}
